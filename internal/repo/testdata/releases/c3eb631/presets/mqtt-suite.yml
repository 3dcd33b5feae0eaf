# The cases are those of the basic set of the Open MQTT Benchmark Suite by EMQ, https://github.com/emqx/mqttbs.
why: >-
  The four cases of the basic set of EMQ's Open MQTT Benchmark Suite. They publish for a minute in place of 30, and their
  messages have the bench's 32 bytes in place of 16. All use QoS 1, and each publisher sends one message a second.
trials: 5
sizes: {duration: 1m}
blocks:
  - why: >-
      10,000 connections, of which 100 are opened each second, and which then stay for a minute. One publisher and one subscriber
      show that messages still pass.
    sizes: {duration: 160s, allow_undersized: true}
    base: {system: mqtt, system.qos: 1, payload: 32, rate: 1, idle_conns: 10000, connect_rate: 100}
  - why: Fan-out from one publisher to 1,000 subscribers.
    sizes: {duration: 1m, allow_undersized: true}
    base: {system: mqtt, system.qos: 1, payload: 32, rate: 1, fanout: 1000}
  - why: 1,000 pairs of a publisher and a subscriber, each with a topic of its own.
    base: {system: mqtt, system.qos: 1, payload: 32, rate: 1000, publishers: 1000, pub_conns: 1000, streams: 1000}
  - why: Fan-in from 1,000 publishers, each with a topic of its own, to 5 members of one shared wildcard subscription.
    base: {system: mqtt, system.qos: 1, payload: 32, rate: 1000, publishers: 1000, pub_conns: 1000, subjects: 1000, group_size: 5}
