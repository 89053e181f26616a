package fsm_test

import (
	"testing"

	"github.com/coordd/coordd/internal/testkit/testsize"
)

// oneKill restarts one of some workers that have run for a time.
func oneKill(workers int, age, capacity, lethal float64) func(*service) {
	return func(s *service) {
		first := s.begin(workers, age)[0]
		s.capacity, s.lethal = capacity, lethal
		s.restart(first, 3, s.watch)
		s.pass(600)
	}
}

// peakAfterKill adds four workers for a peak, soon after a young one has died.
func peakAfterKill(lethal float64) func(*service) {
	return func(s *service) {
		s.begin(4, 200)
		young := s.add(1)[0]
		s.pass(s.about(90))
		young.kill()
		s.pass(15)
		s.capacity, s.lethal, s.watched = 0.15, lethal, s.add(4)
		s.pass(400)
	}
}

func lethalPeak(s *service) {
	s.begin(4, 200)
	s.capacity, s.lethal = 0.15, 40
	s.pass(50)
	s.watched = s.add(4)
	s.pass(400)
}

func lethalPeakWithSlowHelp(s *service) {
	s.begin(4, 200)
	s.capacity, s.lethal = 0.15, 40
	for range 4 {
		s.pass(60)
		s.watch(s.add(1)[0])
	}
	s.pass(400)
}

func peakBesideCrashLoop(s *service) {
	s.begin(4, 200)
	s.loop(s.add(1)[0], 90, 2000)
	s.pass(s.about(700))
	s.from, s.serviceCosts = s.now, serviceCosts{}
	s.capacity, s.watched = 0.15, s.add(4)
	s.pass(400)
}

func rollbackAfterTwoCrashes(s *service) {
	s.begin(4, 200)[0].leaving = true
	for range 2 {
		bad := s.add(1)[0]
		s.pass(s.about(60))
		bad.kill()
		s.pass(10)
	}
	s.watched = s.add(1)
	s.pass(300)
}

// rollback replaces all workers a minute after their start. They leave, or are killed.
func rollback(workers int, leave bool) func(*service) {
	return func(s *service) {
		for _, p := range s.begin(workers, 60) {
			if p.leaving = leave; !leave {
				p.kill()
			}
			s.after(3, func() { s.watch(s.start(p.Worker, 0)) })
			s.pass(20)
		}
		s.pass(200)
	}
}

func crashLoops(lifetimes ...float64) func(*service) {
	return func(s *service) {
		s.begin(4, 200)
		for _, lifetime := range lifetimes {
			s.loop(s.add(1)[0], lifetime, s.now+600)
			s.pass(7)
		}
		s.pass(600)
	}
}

func onlyWorkerLoops(s *service) {
	s.from = 0
	s.loop(s.add(1)[0], 30, 600)
	s.pass(600)
}

// temporaryWorkers starts 20 workers that run for a minute. One in crashes is killed then.
func temporaryWorkers(lasting int, gap float64, crashes int) func(*service) {
	return func(s *service) {
		s.begin(lasting, 200)
		for i := range 20 {
			p := s.add(1)[0]
			s.watch(p)
			s.after(s.about(60), func() {
				if p.leaving = true; i%crashes == 0 {
					p.kill()
				}
			})
			s.pass(gap)
		}
	}
}

func twoKillsWithGrace(s *service) {
	s.start("a", 60_000)
	s.start("b", 60_000)
	p := s.start("c", 60_000)
	s.begin(0, 30)
	s.restart(p, 20, func(p *process) { s.after(100, func() { s.restart(p, 20, s.watch) }) })
	s.pass(500)
}

func checkDependsOnLoad(s *service) {
	weak := s.begin(6, 200)[0]
	s.isUnhealthy = func(p *process) bool {
		return len(p.owned) > 22 || p == weak && len(p.owned) > 17
	}
	s.pass(1800)
}

func checkDependsOnPartition(s *service) {
	s.begin(4, 200)
	s.isUnhealthy = func(p *process) bool { return p.owned[7] != 0 }
	s.pass(1800)
}

func checkFailsBriefly(s *service) {
	flaky := s.begin(3, 90)[0]
	s.isUnhealthy = func(p *process) bool {
		return p == flaky && (s.now < s.from+12 || int(s.now)%100 < 2)
	}
	s.pass(600)
}

// The limits are what the rules are known to cost, as means of six runs. With -v, the test prints
// its figures.
func TestCostOfSituationsInPools(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	for _, c := range []struct {
		name   string
		play   func(*service)
		limits serviceCosts
	}{
		{"one of two dies young", oneKill(2, 90, 1, 0), serviceCosts{3.7, 120, 0, 6}},
		{"one of two dies old", oneKill(2, 3600, 1, 0), serviceCosts{4, 120, 0, 6}},
		{"one of two busy ones dies", oneKill(2, 90, 0.67, 0), serviceCosts{4.1, 120, 0, 6}},
		{"one of two is too few", oneKill(2, 90, 0.67, 30), serviceCosts{4.1, 120, 0, 6}},
		{"two of three are too few", oneKill(3, 90, 0.45, 30), serviceCosts{2.7, 80, 0, 6}},
		{"three of four are too few", oneKill(4, 90, 0.3, 60), serviceCosts{2.2, 60, 0, 7}},
		{"one of four dies at once", oneKill(4, 15, 1, 0), serviceCosts{2, 60, 0, 6}},
		{"peak after a death", peakAfterKill(0), serviceCosts{2, 108, 0, 2}},
		{"lethal peak after a death", peakAfterKill(60), serviceCosts{2, 108, 0, 2}},
		{"lethal peak", lethalPeak, serviceCosts{26.3, 218, 4, 2}},
		{"lethal peak with slow help", lethalPeakWithSlowHelp, serviceCosts{68.8, 714, 16.2, 2}},
		{"peak beside a crash loop", peakBesideCrashLoop, serviceCosts{0.4, 60, 0, 2}},
		{"rollback after two crashes", rollbackAfterTwoCrashes, serviceCosts{4.1, 178, 0, 138}},
		{"rollback kills two", rollback(2, false), serviceCosts{7.8, 240, 0, 6}},
		{"rollback kills four", rollback(4, false), serviceCosts{7.8, 240, 0, 6}},
		{"rollback stops four", rollback(4, true), serviceCosts{0, 240, 0, 1}},
		{"one crash loop", crashLoops(15), serviceCosts{3.1, 96, 0, 0}},
		{"two crash loops", crashLoops(15, 17), serviceCosts{5.5, 166, 0, 0}},
		{"the only worker loops", onlyWorkerLoops, serviceCosts{164.6, 1880, 0, 0}},
		{"temporary workers all die", temporaryWorkers(0, 20, 1), serviceCosts{42.6, 1251, 0, 2}},
		{"some temporary workers die", temporaryWorkers(0, 20, 5), serviceCosts{10.6, 1419, 0, 2}},
		{"some die beside a lasting one", temporaryWorkers(1, 70, 5), serviceCosts{15.2, 2369, 0, 2}},
		{"two kills with a grace", twoKillsWithGrace, serviceCosts{9.2, 120, 0, 181}},
		{"the check depends on load", checkDependsOnLoad, serviceCosts{0, 5244, 0, 0}},
		{"the check depends on a partition", checkDependsOnPartition, serviceCosts{0, 8004, 0, 0}},
		{"the check fails briefly", checkFailsBriefly, serviceCosts{0, 78, 0, 0}},
	} {
		t.Run(c.name, func(t *testing.T) {
			got := meanCosts(t, c.play)
			t.Logf("%+.4v", got)
			exceeds := func(got, limit float64) bool { return got > 1.1*limit+0.5 }
			if exceeds(got.lost, c.limits.lost) || exceeds(got.moves, c.limits.moves) ||
				exceeds(got.deaths, c.limits.deaths) || exceeds(got.wait, c.limits.wait) {
				t.Errorf("got %+.4v, want at most %+v", got, c.limits)
			}
		})
	}
}

func meanCosts(t *testing.T, play func(*service)) (mean serviceCosts) {
	const runs = 6
	for seed := range uint64(runs) {
		s := newService(seed)
		play(s)
		for _, p := range s.watched {
			if p.firstPartition == 0 {
				t.Errorf("seed %d: %s never got a partition", seed, p.Worker)
			}
			mean.wait += p.firstPartition / float64(len(s.watched)) / runs
		}
		mean.lost += s.lost / runs
		mean.moves += s.moves / runs
		mean.deaths += s.deaths / runs
	}
	return mean
}
