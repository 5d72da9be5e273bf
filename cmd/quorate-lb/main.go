// Health checks shake hands often, so they offer X25519 first. Go would start with P-384, which takes far longer on both sides.
//go:debug tlsdemote256ecc=0

// Command quorate-lb is a TCP load balancer for Kubernetes API servers and etcd. docs/quorate-lb.md describes its
// configuration and signals.
//
//	quorate-lb -config /etc/quorate/lb.yaml     run
//	quorate-lb -config FILE -check              validate the configuration
//	quorate-lb -config FILE -takeoff            remove the configured virtual IPs from this host
//	quorate-lb -config FILE -failover           apply the running process's health checks to the kubernetes Service
//	quorate-lb -version
//
// It exits with 0 after a requested shutdown, with 1 if it cannot start or the checked file is invalid, and with 2 for
// incorrect usage.
package main

import (
	"context"
	"flag"
	"fmt"
	"log/slog"
	"os"
	"os/signal"
	"runtime"
	"runtime/debug"
	"strings"
	"syscall"
	"time"

	"quorate.dev/quorate/internal/lb/balancer"
	"quorate.dev/quorate/internal/lb/check"
	"quorate.dev/quorate/internal/lb/config"
	"quorate.dev/quorate/internal/lb/failover"
	"quorate.dev/quorate/internal/lb/notify"
	"quorate.dev/quorate/internal/lb/relay"
	"quorate.dev/quorate/internal/lb/vip"
	"quorate.dev/quorate/internal/util/version"
)

func main() {
	path := flag.String("config", "/etc/quorate/lb.yaml", "the configuration `file`, YAML or JSON")
	only := flag.Bool("check", false, "check the file and the certificates that it refers to, and exit")
	leaving := flag.String("leaving", "/run/quorate-lb/leaving", "a `file` that lists backends to take out of rotation temporarily; "+
		"it need not exist")
	guard := flag.Bool(strings.TrimPrefix(vip.GuardFlag, "-"), false,
		"internal: remove the virtual IPs when the parent process fails")
	takeOff := flag.Bool("takeoff", false, "remove the file's virtual IPs from this host, if present, and exit")
	service := flag.Bool("failover", false, "keep this host's connections to the file's Service away from the backends that the "+
		"running quorate-lb has taken out of rotation")
	printVersion := flag.Bool("version", false, "print the version and exit")
	flag.Parse()
	switch {
	case flag.NArg() > 0:
		fmt.Fprintf(os.Stderr, "quorate-lb: unexpected argument %q\n", flag.Arg(0))
		flag.Usage()
		os.Exit(2)
	case *guard:
		runGuard()
		return
	case *takeOff:
		exit(removeVIPs(*path))
	case *service:
		exit(runFailover(*path))
	case *printVersion:
		fmt.Println("quorate-lb", version.Current())
		return
	case *only:
		exit(checkFile(*path))
	}
	// The relay's loops hold on to their Ps briefly while they wait.
	runtime.GOMAXPROCS(runtime.GOMAXPROCS(0) + relay.Loops)
	log := slog.New(slog.NewTextHandler(os.Stderr, nil))
	if err := run(*path, *leaving, log); err != nil {
		log.Error("quorate-lb could not start", "error", err)
		os.Exit(1)
	}
}

func exit(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	os.Exit(0)
}

func runFailover(path string) error {
	f, err := readFile(path)
	if err != nil {
		return err
	}
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, syscall.SIGINT)
	defer stop()
	return failover.Run(ctx, f, slog.New(slog.NewTextHandler(os.Stderr, nil)))
}

func readFile(path string) (config.File, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return config.File{}, err
	}
	f, err := config.Parse(text)
	if err != nil {
		return config.File{}, fmt.Errorf("%s: %w", path, err)
	}
	return f, nil
}

func checkFile(path string) error {
	f, err := readFile(path)
	if err != nil {
		return err
	}
	for _, w := range f.Ways {
		if _, err := check.New(w.Check); err != nil {
			return fmt.Errorf("%s: way %s: %w", path, w.Name, err)
		}
	}
	return nil
}

func run(path, leaving string, log *slog.Logger) error {
	b := balancer.New(log)
	d := &daemon{path: path, leaving: leaving, log: log, balancer: b, vips: vip.New(log, b.Serving, os.Stderr)}
	signals := make(chan os.Signal, 4)
	signal.Notify(signals, syscall.SIGHUP, syscall.SIGUSR2) // a reload during the first health checks must not end the process
	pauseOnSignal(b)
	if err := d.load(); err != nil {
		return err
	}
	signal.Notify(signals, syscall.SIGTERM, syscall.SIGINT)
	before, held := notifyParent(log)
	d.vips.Apply(d.file.VIPs, held)
	before.took()
	d.send(notify.MainPID(), notify.Ready, notify.Status(d.status()))
	log.Info("quorate-lb is running", "version", version.Version, "config", path, "pid", os.Getpid())

	changes := time.NewTicker(time.Second)
	defer changes.Stop()
	quiet := time.NewTicker(time.Minute)
	defer quiet.Stop()
	watchdog := time.NewTicker(orForever(notify.Watchdog()))
	defer watchdog.Stop()
	for {
		select {
		case <-changes.C:
			if d.changed() {
				d.reload()
			}
		case <-quiet.C:
			if d.sessions() < 100 {
				debug.FreeOSMemory() // return the memory of a load peak, in the background
			}
		case <-watchdog.C:
			b.View() // takes every way's lock, so a deadlock stops the heartbeat
			d.send(notify.Alive)
		case s := <-signals:
			switch s {
			case syscall.SIGHUP:
				d.reload()
			case syscall.SIGUSR2:
				if d.upgrade() {
					return d.drain(signals, watchdog.C)
				}
			case syscall.SIGINT:
				return d.end()
			default:
				// Not STOPPING=1, because systemd would kill the process after TimeoutStopSec.
				d.send(notify.Status("draining: no longer accepting connections"))
				return d.drain(signals, watchdog.C)
			}
		}
	}
}

// pauseOnSignal handles these signals apart from the others, because they cannot wait for a reload.
func pauseOnSignal(b *balancer.Balancer) {
	signals := make(chan os.Signal, 4)
	signal.Notify(signals, syscall.SIGUSR1, syscall.SIGCONT)
	go func() {
		for s := range signals {
			if s == syscall.SIGUSR1 {
				b.PauseEtcd()
			} else {
				b.ResumeEtcd()
			}
		}
	}()
}

func orForever(d time.Duration) time.Duration {
	if d <= 0 {
		return 365 * 24 * time.Hour
	}
	return d
}

// drain returns when the last session ends, the time limit expires, or another signal arrives.
func (d *daemon) drain(signals <-chan os.Signal, watchdog <-chan time.Time) error {
	d.log.Info("draining: no longer accepting connections", "most", d.file.Drain.Std(), "sessions", d.sessions())
	d.vips.Stop("this process is exiting") // first, because peers are waiting to take over
	d.admin.Close()                        // the new process serves this address
	ctx, cancel := context.WithTimeout(context.Background(), d.file.Drain.Std())
	defer cancel()
	drained := make(chan struct{})
	go func() {
		d.balancer.Drain(ctx)
		close(drained)
	}()
	for {
		select {
		case <-drained:
			return d.end()
		case <-watchdog:
			d.send(notify.Alive)
		case s := <-signals:
			if s == syscall.SIGTERM || s == syscall.SIGINT {
				cancel()
			}
		}
	}
}

func (d *daemon) end() error {
	d.vips.Stop("this process is exiting")
	d.log.Info("quorate-lb is exiting", "sessions", d.sessions())
	d.admin.Close()
	d.balancer.Close()
	return nil
}
