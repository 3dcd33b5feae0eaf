package kafka

import (
	"cmp"

	"felix/latencydemo/driver"
	"felix/latencydemo/systems/internal/clients"
)

// Retention implements driver.Retainer. Kafka leaves all messages to the kernel's page cache, and maps only its indexes.
func (system) Retention(*driver.Trial) driver.Retention { return driver.Retention{FillsHeap: true} }

// Volume implements driver.Sizer. It cannot tell what compression leaves, nor the user's own rules for retention.
func (system) Volume(t *driver.Trial, messages driver.Stored) driver.Volume {
	topic, _ := parseTopic(t) // Promise has checked the settings
	p := topic.properties
	ofUser := t.Case.Setup != "" || cmp.Or(p["retention.ms"], p["retention.bytes"], p["compression.type"]) != ""
	if ofUser || t.Set[setCompression] != none {
		return driver.Volume{}
	}
	bytes := messages.Published * float64(t.Case.MessageBytes())
	if topic.maxBytes > 0 {
		bytes = min(bytes, float64(topic.maxBytes))
	}
	return clients.InFiles(t, bytes, setMaxBytes+"=1GiB")
}
