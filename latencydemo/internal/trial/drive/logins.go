package drive

import (
	"cmp"

	"felix/latencydemo/driver"
	"felix/latencydemo/internal/trial/role"
)

// guardLogins puts the clients that h.dial opens under h.logins, and with them all that take their places.
func (h *hooks[Clients, One]) guardLogins() {
	dial := h.dial
	h.dial = func(a *role.Access) (Clients, error) {
		guarded := *a
		h.logins = cmp.Or(a.LoadLogins, new(driver.Logins))
		h.logins.OnPause(a.TimedOut)
		guarded.Logins = h.logins
		return dial(&guarded)
	}
}

// loginRefused returns role.Progress.LoginRefused.
func (h *hooks[Clients, One]) loginRefused() string {
	if err := h.logins.Err(); err != nil {
		return err.Error()
	}
	return ""
}
