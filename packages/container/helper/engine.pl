#!/usr/bin/perl
# Runs one process in a Docker Engine. That process is no child of the helper and not in the sandbox's
# cgroup, so two processes stand in for it:
#
# - The proxy stays in the sandbox. It relays the streams and signals, and exits as the process did.
# - The guard leaves the sandbox's cgroups, so that it survives when they are killed. It starts the
#   process, and kills it by pidfd as soon as the proxy is gone. That needs neither daemon nor engine.
#
# Arguments: SOCKET BUNDLE CONTAINER EXEC INPUT CGROUP-ROOT...
# EXEC is the ID of an exec instance, or empty to start the container. INPUT is none, stream or terminal.
# With the variable DISCARD_UNHANDLED, a PID 1 without a handler for a signal is not killed in its place.
# Files written to BUNDLE: pid (the proxy's), guard (its PID), started (the container's description),
# error (why it did not start) and oom.
use strict;
use warnings;
use Errno qw(EAGAIN EINTR);
use POSIX ();
use lib __FILE__ =~ s{/[^/]*$}{}r;
use Engine;
use Members;
use Scheduling;
use System;

use constant {
  PIDFD_OPEN        => 434,
  PIDFD_SEND_SIGNAL => 424,
  TIOCGWINSZ        => 0x5413,
  ENGINE_S          => 10,    # how long the proxy waits for the engine
  LOST              => 255,   # the exit code if the engine does not report one
};

($Engine::path, my ($bundle, $container, $exec, $input, @cgroup_roots)) = @ARGV;
my $subject = $exec ? "/exec/$exec" : "/containers/$container";
my ($pid, $pidfd);

# Atomic, because the daemon watches the directory.
sub report { my ($name, $text) = @_; spew("$bundle/.$name", $text) && rename "$bundle/.$name", "$bundle/$name" }

sub is_in_container { return (slurp("/proc/$_[0]/cgroup") // '') =~ m{(?<!conmon-)\Q$container\E} }

# The cgroup proves that the number has not been reused, and that it is valid in this PID namespace.
sub open_process {
  my ($number) = @_;
  my $fd = syscall PIDFD_OPEN, $number + 0, 0;
  return 0 if $fd < 0;
  if (!is_in_container($number)) { POSIX::close($fd); return 0 }
  ($pid, $pidfd) = ($number, $fd);
  return 1;
}

sub is_running { return defined $pidfd && !is_readable($pidfd, 0) }

# The kernel kills all processes of a container with its PID 1.
sub kill_process {
  return unless is_running();
  syscall PIDFD_SEND_SIGNAL, $pidfd, 9, 0, 0;
  boost_killed($pid);
  1 until is_readable($pidfd, undef);
}

sub attach {
  my ($stream) = @_;
  my $tty = $input eq 'terminal' ? 'true' : 'false';
  return upgrade($stream, "$subject/start", qq({"Tty":$tty})) if $exec;
  upgrade($stream, "$subject/attach?stream=1&stdout=1&stderr=1&stdin=" . ($input eq 'none' ? 0 : 1), '');
}

# ---- the guard ------------------------------------------------------------------------------

# Sends the proxy "attached", and then "pid N" (0 if the process has exited) or "error MESSAGE".
sub guard {
  my ($proxy, $stream) = @_;
  $0 = "flotilla-engine-guard $container";
  POSIX::setsid();
  open(STDIN, '<', '/dev/null') && open(STDOUT, '>', '/dev/null') && open(STDERR, '>', '/dev/null');
  spew('/proc/self/oom_score_adj', '-1000');
  my $is_orphan = sub { is_readable(fileno $proxy, 0) };
  $Engine::waiting = sub { kill_by_cgroup() if $is_orphan->() };
  eval {
    spew("$_/cgroup.procs", '0') or die "cannot leave the unit's cgroup for $_: $!\n" for @cgroup_roots;
    report(guard => $$);
    attach($stream);
    close $stream;
    syswrite $proxy, "attached\n";
    if (!$exec) {
      exit 0 if $is_orphan->();
      call("POST $subject/start");
    }
    my $description = find_process();
    report(started => $description);
    syswrite $proxy, 'pid ' . ($pid // 0) . "\n";
    1;
  } or do {
    my $reason = $@;
    kill_by_cgroup();
    syswrite $proxy, "error $reason";
    exit 1 if $exec;
    $Engine::waiting = sub { kill_by_cgroup(); exit 1 };
    eval { call("POST $subject/kill") };
    exit 1;
  };
  set_realtime(1);
  1 until is_readable(fileno $proxy, undef);
  kill_process();
  exit 0;
}

sub find_process {
  my $deadline = monotonic_seconds() + 2 * ENGINE_S;
  while (1) {
    my $description = call("GET $subject/json");
    my ($number) = $description =~ /"Pid":(\d+)/;
    return $description if $number && (open_process($number) || $exec);
    # An exec instance that has yet to start is not running either.
    return $description if $description =~ /"Running":false/ && !($exec && is_pending($description));
    monotonic_seconds() < $deadline
      or die "cannot find the container's process; the engine must use cgroups and this PID namespace\n";
    $Engine::waiting->();
    select undef, undef, undef, 0.02;
  }
}

# Docker has no exit code for it, and Podman cannot remove it.
sub is_pending { return $_[0] =~ /"ExitCode":null/ || $_[0] =~ /"CanRemove":false.*"Pid":0/ && $_[0] =~ /"ExitCode":0/ }

# For the time in which the engine has not reported the PID yet.
sub kill_by_cgroup {
  return if $exec;
  opendir(my $processes, '/proc') or return;
  kill 9, $_ for grep { /^\d/ && is_in_container($_) } readdir $processes;
}

# ---- the proxy ------------------------------------------------------------------------------

# A sandbox as Members.pm knows it, and the signals that came before the process.
my ($box, @early_signals, %forwarded);

sub forward {
  my ($number) = @_;
  if (!$box) { push @early_signals, $number; return }
  $forwarded{$number} = 1;
  deliver($box, $number, $pid) if is_running();
}

sub forward_signals {
  my %number = map { $_ => POSIX->can("SIG$_")->() } qw(HUP INT QUIT ABRT USR1 USR2 ALRM TERM CONT TSTP);
  @number{qw(WINCH PWR)} = (28, 30);
  $number{"NUM$_"} = $_ for 35 .. 63;
  @number{qw(RTMIN RTMAX)} = (34, 64);
  while (my ($name, $number) = each %number) { $SIG{$name} = sub { forward($number) } }
}

sub ask {
  my ($question) = @_;
  my $deadline = monotonic_seconds() + ENGINE_S;
  local $Engine::waiting = sub { monotonic_seconds() < $deadline or die "timeout\n" };
  local ($@, $!);
  return eval { $question->() };
}

# The container's terminal echoes and edits, so this one passes every byte.
sub make_raw {
  my $modes = POSIX::Termios->new;
  $modes->getattr(0) or return;
  $modes->$_(0) for qw(setiflag setoflag setlflag);
  $modes->setcc(POSIX::VMIN(), 1);
  $modes->setattr(0, POSIX::TCSANOW());
}

sub resize {
  ioctl STDIN, TIOCGWINSZ, my $size = pack 'S4' or return;
  my ($rows, $columns) = unpack 'S2', $size;
  ask(sub { call("POST $subject/resize?h=$rows&w=$columns") });
}

sub write_all {
  my ($handle, $data) = @_;
  while (length $data) {
    my $written = syswrite $handle, $data;
    if (defined $written) { substr $data, 0, $written, '' }
    elsif ($! == EAGAIN) { select undef, undef, undef, 0.01 }
    elsif ($! != EINTR) { forward(13); return }
  }
}

# Without a terminal, each frame has 8 bytes with its stream and length.
sub write_frames {
  my ($buffer) = @_;
  return write_all(\*STDOUT, substr $$buffer, 0, length $$buffer, '') if $input eq 'terminal';
  while (length $$buffer >= 8) {
    my ($kind, $length) = unpack 'C x3 N', $$buffer;
    return if length $$buffer < 8 + $length;
    my $frame = substr $$buffer, 0, 8 + $length, '';
    write_all($kind == 1 ? \*STDOUT : \*STDERR, substr $frame, 8);
  }
}

sub fail {
  my ($reason) = @_;
  kill_process();
  print STDERR "$reason\n" if $exec || $box;
  report(error => $reason);
  exit LOST;
}

sub read_guard {
  my ($guard) = @_;
  my $line = '';
  until ($line =~ /\n/) {
    my $got = sysread $guard, $line, 1, length $line;
    next if !defined $got && $! == EINTR;
    $got or do { kill_by_cgroup(); fail('the guard of the container was killed') };
  }
  fail($1) if $line =~ /^error (.*)/;
  my ($number) = $line =~ /^pid (\d+)/ or return;
  open_process($number) if $number;
  $box = { main => { $number => !$ENV{DISCARD_UNHANDLED} } };
  if ($input eq 'terminal') { $SIG{WINCH} = \&resize; resize() }
  forward($_) for splice @early_signals;
}

# Returns when the process has exited and its output has ended.
sub relay {
  my ($guard, $stream) = @_;
  my ($output, $pending, $reads_input) = ('', '', $input ne 'none');
  nonblock($stream);
  while ($stream || !$box || is_running()) {
    my $has_exited = $box && !is_running();
    my ($read, $write) = ('', '');
    vec($read, $_, 1) = 1 for fileno $guard, $box && !$has_exited ? $pidfd : ();
    if ($stream) {
      vec($read, fileno $stream, 1) = 1;
      vec($read, 0, 1) = 1 if $reads_input && $pending eq '';
      vec($write, fileno $stream, 1) = 1 if $pending ne '';
    }
    my $ready = select $read, $write, undef, $has_exited ? ENGINE_S : $stream ? undef : 1;
    next if $ready < 0;
    return if $has_exited && !$ready;
    read_guard($guard) if vec $read, fileno $guard, 1;
    if (!$stream) {
      # The container can outlive a restart of its engine.
      next if $exec || $ready || !$box;
      $stream = ask(sub { my $new = connect_engine(); attach($new); nonblock($new); $new });
      next;
    }
    if (vec($read, 0, 1) && !sysread STDIN, $pending, 65536) {
      $reads_input = 0;
      shutdown $stream, 1;
    }
    substr $pending, 0, syswrite($stream, $pending) // length $pending, '' if vec $write, fileno $stream, 1;
    next unless vec $read, fileno $stream, 1;
    if (sysread $stream, $output, 65536, length $output) { write_frames(\$output) }
    else { ($stream, $output, $pending) = (undef, '', '') }
  }
}

sub exit_code {
  if (!$exec) {
    my ($code) = call("POST $subject/wait") =~ /"StatusCode":(\d+)/;
    report(oom => '') if call("GET $subject/json") =~ /"OOMKilled":true/;
    return $code;
  }
  while (1) {
    my $description = call("GET $subject/json");
    return $1 if $description =~ /"Running":false/ && $description =~ /"ExitCode":(\d+)/;
    $Engine::waiting->();
    select undef, undef, undef, 0.02;
  }
}

# The engine reports death by a signal as 128 plus its number. PID 1 can only be killed by SIGKILL.
sub exit_as {
  my ($code) = @_;
  my $number = $code - 128;
  exit $code unless $number == 9 || $exec && $forwarded{$number};
  $number = end_of($box, $pid // 0, $number);
  $SIG{$_} = 'DEFAULT' for grep { ref $SIG{$_} } keys %SIG;
  kill $number, $$;
  exit $code;
}

$0 = "flotilla-engine-proxy $container";
$SIG{PIPE} = 'IGNORE';
report(pid => $$);
my $stream = eval { connect_engine() } or fail($@ =~ s/\n//r);
socketpair(my $guard, my $proxy, Socket::AF_UNIX(), Socket::SOCK_STREAM(), 0) or fail("socketpair: $!");
forward_signals();
if (!(fork // fail("fork: $!"))) { close $guard; guard($proxy, $stream) }
close $proxy;
make_raw() if $input eq 'terminal';
read_guard($guard);
relay($guard, $stream);
exit_as(ask(\&exit_code) // ($box->{stands_for} ? 137 : fail("the Docker Engine at $Engine::path did not report the exit code")));
