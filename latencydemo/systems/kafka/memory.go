package kafka

import "felix/latencydemo/driver"

// Retention implements driver.Retainer. Kafka leaves all messages to the kernel's page cache, and maps only its indexes.
func (system) Retention(*driver.Trial) driver.Retention { return driver.Retention{FillsHeap: true} }
