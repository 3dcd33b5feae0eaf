package child

import (
	"encoding/json"

	"felix/latencydemo/internal/trial/role"
)

// The runner carries the reports of a saturating load from the subscribers to the publishers, wherever the two run.

// ReportTo makes the handle call report with each report of the subscribers.
func (c *Handle) ReportTo(report func([]role.Position)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.report = report
}

// Pass hands a report of the subscribers to the publishers.
func (c *Handle) Pass(positions []role.Position) {
	text, _ := json.Marshal(positions)            // cannot fail: plain data
	_ = c.say(role.WordPass + " " + string(text)) // an error means that the role has ended already
}

// passPositions executes the command role.WordPass, whose argument is text.
func passPositions(worker role.Side, text string) error {
	var positions []role.Position
	if err := json.Unmarshal([]byte(text), &positions); err != nil {
		return err
	}
	if pubs, ok := worker.(role.PublisherSide); ok {
		pubs.Pass(positions)
	}
	return nil
}
