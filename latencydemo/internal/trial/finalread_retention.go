package trial

import (
	"cmp"
	"fmt"
	"math"
	"sort"
	"time"

	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
	"felix/latencydemo/driver"
	"felix/latencydemo/internal/measure/finalread"
	"felix/latencydemo/internal/measure/stamped"
	"felix/latencydemo/internal/trial/recorder"
)

// ageTolerance is by how much a message may seem too young for an age limit: clocks differ, and progress is reported late.
const ageTolerance = time.Second

// retention decides how much of what is gone from the start of a log the log's limits explain.
type retention struct {
	tag      uint32
	form     *stamped.Form
	started  time.Time // before the first message
	history  publishHistory
	checked  bool // whether the check of a user's server has put a marker into the first stream
	unread   bool // the trial has no subscribers
	mayDrop  bool // the guarantee lets a slow subscriber miss messages
	subjects workload.SubjectLayout
	accounts map[*finalread.Search]recorder.Accounts

	expired map[time.Duration]int64 // measured messages of the streams so far, by the age limit that has explained them
}

func newRetention(l *load) retention {
	p := l.plan
	return retention{
		tag: l.sides.tag, form: p.Form, started: l.log.Started, history: l.history, checked: p.UsersServer, unread: p.Case.Subscribers() == 0,
		mayDrop: p.Promise().SlowReader == runrecord.SlowDrops, subjects: p.Case.SubjectLayout(),
		accounts: map[*finalread.Search]recorder.Accounts{}, expired: map[time.Duration]int64{},
	}
}

// witnessedLog implements driver.LogWitness for one reading of a stream.
type witnessedLog struct {
	*finalread.Log
	markers     int64         // that the server has accepted, at least
	full, other int64         // positions that are gone from partitions that are at a limit of their size, and from the others
	maxAge      time.Duration // of the others
	perSubject  bool          // a limit for each subject has removed messages
}

func (r *retention) newLog(stream int) *witnessedLog {
	log := &witnessedLog{Log: finalread.NewLog(r.tag, uint32(stream), r.form)}
	if r.subjects.Subjects > 0 {
		log.FollowSubjects(r.subjects)
	}
	if r.checked && stream == 0 {
		log.markers = 1
	}
	return log
}

func (l *witnessedLog) Trimmed(trim driver.Trim) {
	if trim.PerSubject > 0 {
		l.perSubject = true
		defer l.LimitSubjects(trim.Partition, trim.From, trim.End, trim.PerSubject)
		if trim.Start <= trim.From {
			return
		}
	}
	l.Trim(trim.Partition, trim.From, trim.Start, trim.End, trim.Unordered)
	if trim.Full {
		l.full += trim.Start - trim.From
	} else {
		l.other, l.maxAge = l.other+trim.Start-trim.From, trim.MaxAge
	}
}

// settle tells the searches of a stream what was removed. If messages are gone without a reason, its error wraps ErrUnknown.
func (r *retention) settle(log *witnessedLog, searches map[int]*finalread.Search) (err error) {
	if log.full+log.other == 0 && !log.perSubject {
		return nil
	}
	limits, mostRemoved := r.allowance(log), int64(0)
	for _, s := range searches {
		both, allowed, why := r.accounts[s], limits, "no limit of the stream was due"
		switch {
		case r.unread:
		case !r.mayDrop:
			allowed, why = finalread.Allowance{}, "the guarantee lets no subscriber miss messages"
		case !wasBehind(&both, cmp.Or(log.maxAge, log.Span())):
			allowed, why = finalread.Allowance{}, "nothing shows that the subscriber was that far behind"
		}
		removed, unexplained := s.AllowFor(log.Log, log.markers+both.Warmup.Expected+both.Measured.Expected, allowed)
		if mostRemoved = max(mostRemoved, removed); unexplained > 0 {
			err = fmt.Errorf("%w: the start of the stream is gone, but %s", driver.ErrUnknown, why)
		}
	}
	r.expired[log.maxAge] += max(0, mostRemoved-log.full)
	return err
}

// allowance returns how many messages the limits of a log can have removed by now.
func (r *retention) allowance(log *witnessedLog) finalread.Allowance {
	a := finalread.Allowance{Warmup: log.full, Measured: log.full, Displaced: true}
	if oldEnough := time.Now().Add(ageTolerance - log.maxAge); log.maxAge > 0 && oldEnough.After(r.started) {
		a.Warmup += log.other
		a.Measured += min(log.other, max(0, r.history.publishedBy(oldEnough)-r.expired[log.maxAge]))
	}
	return a
}

// wasBehind reports whether a subscriber was slow enough to miss messages that a log keeps for about the time kept. Otherwise the
// server may have skipped them while it had them. Half that time is enough, because the rate varies.
func wasBehind(both *recorder.Accounts, kept time.Duration) bool {
	a := &both.Measured
	if a.Lost > a.Unaccounted || both.Warmup.Lost > both.Warmup.Unaccounted { // its client has seen the start of the log pass it
		return true
	}
	return a.Result.EndToEnd != nil && time.Duration(optional.OrZero(a.Result.EndToEnd.Summary().MaxNs)) >= kept/2
}

// publishHistory has the number of measured messages at some moments, in order.
type publishHistory []publishedAt

type publishedAt struct {
	at       time.Time
	messages int64
}

func (h *publishHistory) note(now time.Time, messages int64) {
	const most = 32768 // 1 MB, which have a moment at least every 8 s of a day
	n, apart := len(*h), ageTolerance/4
	if n > 0 && now.Sub((*h)[n-1].at) < max(apart, now.Sub((*h)[0].at)/most) {
		return
	}
	if n == most {
		h.thin(2 * now.Sub((*h)[0].at) / most)
	}
	*h = append(*h, publishedAt{now, messages})
}

// thin leaves only moments that are at least so far apart.
func (h *publishHistory) thin(apart time.Duration) {
	kept := (*h)[:1]
	for _, p := range (*h)[1:] {
		if p.at.Sub(kept[len(kept)-1].at) >= apart {
			kept = append(kept, p)
		}
	}
	*h = kept
}

// publishedBy returns how many measured messages had been published at a time, at most.
func (h publishHistory) publishedBy(at time.Time) int64 {
	i := sort.Search(len(h), func(i int) bool { return !h[i].at.Before(at) })
	if i == len(h) {
		return math.MaxInt64
	}
	return h[i].messages
}
