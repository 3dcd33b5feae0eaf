// Package table prints cases as a table, in plain text or Markdown. It also has the tables of what their factors or the suspects
// of an investigation do, and of the CPU time in their profiles.
//
// Each row of a Table shows one case. The left columns show factors: the properties in which the cases
// differ, such as the payload or the commit. A case's value of a factor is called its level: in
// "payload=256", the factor is payload and the level is 256. The right columns show the measured
// figures.
package table
