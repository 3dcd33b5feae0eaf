package kafka

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"felix/internal/small/phrase"
	"felix/latencydemo/driver"
)

const maxMessageBytes = "max.message.bytes"

// sizeWarnings says so if the messages fit only because the trial has raised the limit of a topic that it has created.
func sizeWarnings(t *driver.Trial, s *driver.Server, configs kadm.ResourceConfigs) []string {
	const batchHeader, recordHeader = 61, 11 // bytes around a single large record without a key
	asked, _ := parseTopic(t)                // Promise has checked the settings
	for _, topic := range configs {
		created := slices.ContainsFunc(s.Own().Of(kindTopic), func(o driver.Object) bool { return o.Name == topic.Name })
		usual, raised := usualMessageBytes(topic)
		largest := t.Case.LargestMessage()
		if created && raised && asked.properties[maxMessageBytes] == "" && batchHeader+recordHeader+largest > usual {
			return []string{fmt.Sprintf("an ordinary topic would refuse messages of %d bytes%s: the server's message.max.bytes is %d with "+
				"headers, and the run has raised %s of its own topics", largest,
				phrase.Either(t.Set[setCompression] == none, "", " unless they compress well"), usual, maxMessageBytes)}
		}
	}
	return nil
}

// usualMessageBytes returns the limit that a topic would have from its server, and whether it has one of its own.
func usualMessageBytes(topic kadm.ResourceConfig) (usual int, hasOwn bool) {
	const kafkasDefault = 1<<20 + 12
	i := slices.IndexFunc(topic.Configs, func(c kadm.Config) bool { return c.Key == maxMessageBytes })
	if i < 0 || topic.Configs[i].Source != kmsg.ConfigSourceDynamicTopicConfig {
		return 0, false
	}
	for _, synonym := range topic.Configs[i].Synonyms { // in the order of their precedence
		if synonym.Source != kmsg.ConfigSourceDynamicTopicConfig && synonym.Value != nil {
			usual, err := strconv.Atoi(*synonym.Value)
			return usual, err == nil
		}
	}
	return kafkasDefault, true
}
