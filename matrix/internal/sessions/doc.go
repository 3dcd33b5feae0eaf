// Package sessions implements matrix sessions: it lists, shows and removes sessions. Package cmd defines session and trial.
package sessions
