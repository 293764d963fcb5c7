package main

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"time"

	"keelson/compat/figures"
	"keelson/compat/harness"
)

// runner holds the samples: phase -> server -> one per round.
type runner struct {
	size       sizes
	shape      shape // of each contender
	root       string
	contenders []contender // the peer, and Keelson
	phases     []phase     // of a round
	goals      []goal
	database   harness.Database      // that both use, if they do
	prepare    func([]*target) error // runs before the phases of each round; may be nil
	only       *regexp.Regexp
	samples    map[string]map[string][]sample
	notes      []string // for the reader of the table
}

func newRunner(contenders []contender, phases []phase, goals []goal) *runner {
	return &runner{contenders: contenders, phases: phases, goals: goals, shape: shape{members: 1, valueBytes: objectSize},
		samples: map[string]map[string][]sample{}, only: regexp.MustCompile(*only)}
}

func againstEtcd() (bool, error) {
	r := newRunner(etcdContenders(), roundPhases(), etcdGoals)
	full := fullSizes()
	if runningAll() {
		full = reducedSizes()
	}
	r.heed(full, shortSizes())
	if err := r.inFolder(r.all); err != nil {
		return false, err
	}
	r.noteSizes()
	r.note("The large lists have %s objects, and the store that restarts %s.", count(r.size.large), count(r.size.stored))
	r.note("A compaction removes %s revisions; rounds of that phase: %d.", count(r.size.compacted), r.size.pauseTimes)
	r.notes = append(r.notes, r.ceilingNotes()...)
	met, err := r.report("single", r.shape.String()+", 1 KiB objects")
	for _, note := range r.ceilingNotes() {
		fmt.Println(note)
	}
	if err != nil {
		return false, err
	}
	for _, part := range []struct {
		name string
		run  func(sizes) (bool, error)
	}{{sealedCreate, protected}, {authenticatedName, authenticated}, {backupName, backups}, {isolatedName, isolated}} {
		if *peers || !r.wanted(part.name) {
			continue
		}
		partMet, err := part.run(r.size)
		if err != nil {
			return false, err
		}
		met = met && partMet
	}
	return met, nil
}

// compareVariants runs all phases on two configurations of Keelson and prints a table of their own.
func (r *runner) compareVariants(name, title string, size sizes) (bool, error) {
	r.size, r.only = size, regexp.MustCompile("")
	if runningAll() && !*short && *rounds == 0 {
		r.size.rounds = 9 // the differences are small beside the noise
	}
	if err := r.inFolder(r.allRounds); err != nil {
		return false, err
	}
	return r.report(name, title)
}

// heed takes the sizes and the contenders that the flags ask for.
func (r *runner) heed(full, small sizes) {
	r.size = full
	if *short {
		r.size = small
	}
	if *rounds > 0 {
		r.size.rounds, r.size.pauseTimes = *rounds, *rounds
	}
	if *peers {
		r.contenders = r.contenders[:1]
	}
	if *keelsonOnly {
		r.contenders = r.contenders[1:]
	}
}

// inFolder runs the work with a folder for its data.
func (r *runner) inFolder(work func() error) error {
	root, err := os.MkdirTemp(*folder, "keelson-bench-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(root)
	r.root = root
	return work()
}

func (r *runner) all() error {
	if err := r.allRounds(); err != nil {
		return err
	}
	if err := r.loaded("large list", r.size.large, r.size.rounds, largeList); err != nil {
		return err
	}
	if err := r.loaded("restart", r.size.stored, r.size.rounds, restart); err != nil {
		return err
	}
	if err := r.loaded("paced compaction", 0, r.size.pauseTimes, pacedPausing); err != nil {
		return err
	}
	return r.loaded("compaction", 0, r.size.pauseTimes, pausing)
}

func (r *runner) allRounds() error {
	start := time.Now()
	for round := range r.size.rounds {
		progress("round %d of %d (%.0f s so far)", round+1, r.size.rounds, time.Since(start).Seconds())
		if err := r.round(round); err != nil {
			return err
		}
	}
	return nil
}

func progress(format string, arguments ...any) {
	fmt.Fprintf(os.Stderr, format+"\n", arguments...)
}

// open starts one fresh server of each kind; the function it gives ends them.
func (r *runner) open() ([]*target, func(), error) {
	var targets []*target
	end := func() {
		for _, t := range targets {
			t.close()
		}
	}
	for _, c := range r.contenders {
		t, err := openTarget(c, r.root, r.shape)
		if err != nil {
			end()
			return nil, nil, err
		}
		targets = append(targets, t)
	}
	return targets, end, nil
}

func (r *runner) measure(p phase, targets []*target) error {
	for _, t := range targets {
		s, err := r.sampled(p, t)
		if err != nil {
			return fmt.Errorf("%s: %w", p.name, err)
		}
		r.add(p.name, t.name, s)
	}
	return nil
}

func (r *runner) keep(phase, server string, s sample) {
	if r.samples[phase] == nil {
		r.samples[phase] = map[string][]sample{}
	}
	r.samples[phase][server] = append(r.samples[phase][server], s)
}

// add keeps a sample, and shows it as progress.
func (r *runner) add(phase, server string, s sample) {
	r.keep(phase, server, s)
	progress("  %-18s %-8s %9.0f/s %9.2f us CPU each, %5.2f s CPU, p50 %.2f p99 %.2f worst %.1f ms, %.0f MiB%s",
		phase, server, s.rate(), s.cpuMicro(), s.cpu, s.p50, s.p99, s.worst, s.rss, remarks(s))
}

// note adds a remark to the table, once.
func (r *runner) note(format string, arguments ...any) {
	if text := fmt.Sprintf(format, arguments...); !slices.Contains(r.notes, text) {
		r.notes = append(r.notes, text)
	}
}

func (r *runner) noteSizes() {
	r.note("A phase makes %s writes or at least %s gets.", count(r.size.writes), count(r.size.gets))
}

// oneAtATime runs the work on a fresh target of each contender in each round. Only one of them exists at a time, so
// it has the disk and the page cache to itself.
func (r *runner) oneAtATime(work func(*target) error) error {
	order := slices.Clone(r.contenders)
	return r.inFolder(func() error {
		for round := range r.size.rounds {
			for _, c := range order {
				progress("round %d of %d: %s", round+1, r.size.rounds, c.name)
				t, err := openTarget(c, r.root, r.shape)
				if err != nil {
					return err
				}
				err = work(t)
				t.close()
				if err != nil {
					return err
				}
			}
			slices.Reverse(order)
		}
		return nil
	})
}

// sampled runs a phase, with the time of the database that it uses.
func (r *runner) sampled(p phase, t *target) (sample, error) {
	if r.database == nil {
		return p.run(t, r.size)
	}
	before, err := figures.TreeUsage(r.database.Pid())
	if err != nil {
		return sample{}, err
	}
	s, err := p.run(t, r.size)
	if err != nil {
		return s, err
	}
	after, err := figures.TreeUsage(r.database.Pid())
	s.database = (after.CPU - before.CPU).Seconds()
	return s, err
}

func remarks(s sample) string {
	text := ""
	if s.whole > 0 {
		text += fmt.Sprintf(", %.2f s CPU in all", s.whole)
	}
	if s.worstWithout > 0 {
		text += fmt.Sprintf(", worst %.1f ms without a compaction", s.worstWithout)
	}
	if s.beside > 0 {
		text += fmt.Sprintf(", beside %.0f/s", s.beside)
	}
	if s.database > 0 {
		text += fmt.Sprintf(", %.2f us of the database's CPU each", s.databaseMicro())
	}
	return text
}

// needs names the phases whose objects another phase works on.
var needs = map[string]string{"update": "create", "get": "create", "delete": "create",
	getAtLeader: "create", getAtFollower: "create", loneGet: "create"}

func (r *runner) wanted(name string) bool { return r.only.MatchString(name) }

func (r *runner) round(number int) error {
	var chosen []phase
	needed := map[string]bool{}
	for _, p := range r.phases {
		if r.wanted(p.name) {
			needed[p.name], needed[needs[p.name]] = true, true
		}
	}
	for _, p := range r.phases {
		if needed[p.name] {
			chosen = append(chosen, p)
		}
	}
	if len(chosen) == 0 {
		return nil
	}
	targets, end, err := r.open()
	if err != nil {
		return err
	}
	defer end()
	for _, t := range targets {
		if err := t.load(listPrefix, r.size.listed); err != nil {
			return err
		}
	}
	if r.prepare != nil {
		if err := r.prepare(targets); err != nil {
			return err
		}
	}
	// The servers take turns to go first: on a virtual machine, the cost of page faults depends on what ran before.
	if number%2 == 1 {
		slices.Reverse(targets)
	}
	for _, p := range chosen {
		if err := r.measure(p, targets); err != nil {
			return err
		}
	}
	return nil
}

// loaded runs one phase several times on servers that first get `objects` objects.
func (r *runner) loaded(name string, objects, times int, run func(*target, sizes) (sample, error)) error {
	if !r.wanted(name) {
		return nil
	}
	targets, end, err := r.open()
	if err != nil {
		return err
	}
	defer end()
	for _, t := range targets {
		if err := t.loadFast(writePrefix, objects); err != nil {
			return err
		}
	}
	for range times {
		if err := r.measure(phase{name, run}, targets); err != nil {
			return err
		}
	}
	return nil
}
