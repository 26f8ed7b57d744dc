#!/usr/bin/perl
# Forks and executes the processes of @flotilla/container, reaps them, relays their output and
# their sd_notify messages, and kills them all when the daemon that started it goes away.
#
# A process of its own because a fork from a small process is cheap whatever the daemon's memory,
# because Node offers neither fork with set-up, nor datagram sockets, nor a subreaper, and because
# something must outlive a SIGKILLed daemon long enough to stop what the daemon ran. In Perl because
# Debian's perl-base is Essential: nothing else that can do this is on every machine. Only modules
# of perl-base are used.
#
# Arguments: name=value. lock=DIR (repeatable: held as long as this process lives),
# lock-wait-ms=N, grace-ms=N (between SIGTERM and SIGKILL once the daemon is gone), adopt-ms=N (how
# long to wait for another daemon before that; 0: not at all) and socket=DIR (where that daemon connects).
use strict;
use warnings;
use Errno qw(EAGAIN EINTR);
use Cwd ();
use Fcntl qw(O_DIRECTORY O_RDONLY);
use File::Basename ();
use POSIX ();
use lib File::Basename::dirname(Cwd::abs_path(__FILE__));
use Accounts;
use Automounts;
use Cgroup;
use Child;
use Conversation;
use Descriptors;
use Listeners;
use Logins;
use Members;
use Namespaces;
use Notes;
use Notify;
use Parking;
use Scheduling;
use Setup;
use Spare;
use System;
use Terminal;
use Watch;

use constant {
  VERSION      => 11,
  OLDEST       => 11,          # the oldest daemon's protocol that this helper still serves
  READ_SIZE    => 65536,
  LINGER_S     => 0.25,        # fallback poll of sandboxes whose main processes have exited
  REMOVE_S     => 0.005,
  REMOVE_MAX_S => 10,
  LATE_S       => 0.1,         # how long an answer may wait for execve
  FIONREAD     => 0x541B,
  REAP_MAX     => 256,         # children reaped in one turn
  SURVIVORS_S  => 1,           # between checks that survivors still run and can be adopted
  KEPT_ENDED   => 256,         # ended processes that a sandbox remembers
};
# What a daemon may not assume of every helper of this VERSION; see src/helper/protocol.ts.
use constant FEATURES => qw(sigwait notify-credit drain-at-exit fence park);

my (@locks, $lock_wait_ms, $grace_ms);
my (%sandbox, %process);             # by id; by pid
# The sandboxes that each turn checks: those being removed or without a main process, and the leased ones. Scanning
# all would write to all (Perl counts references), and after a fork each written page is copied, so starts would slow
# down with the number of services.
my (%restless, %leased);
my %fence;                           # by sandbox id: its own deadline, with or without a daemon
my ($adopt_s, $hold_until, $orphaned_until, @adopting);
my @late;                            # pairs of a reply deadline and its process
my $launching = 0;                   # running launchers that will write a pid file
my %early_exit;                      # statuses of unknown children, kept only while a launcher runs
my ($over, $quit) = (0, 0);
my $check_survivors_at;              # defined while only survivors run, without a daemon
my $wants_spare = 0;
my ($blocked, $oom_adjust);          # the blocked signals; the original oom_score_adj
open(my $null, '<', '/dev/null') or die "/dev/null: $!";

sub main {
  my %option = ('lock-wait-ms' => 10_000, 'grace-ms' => 0, 'adopt-ms' => 0);
  for (@ARGV) {
    my ($name, $value) = split /=/, $_, 2;
    if ($name eq 'lock') { push @locks, $value } else { $option{$name} = $value }
  }
  ($lock_wait_ms, $grace_ms) = @option{qw(lock-wait-ms grace-ms)};
  $0 = 'flotilla-spawner';
  close_inherited();
  my $signals = eval {
    $blocked = block_signals();
    die 'machine ' . (POSIX::uname())[4] . " is not supported\n" unless $SYS;
    take_locks($lock_wait_ms, @locks);
    become_subreaper();
    $oom_adjust = spare_from_oom();
    open_signalfd();
  };
  if (!$signals) { chomp(my $reason = $@); refuse($reason) }
  set_handlers(dispatch => \&dispatch, lost => \&daemon_lost);
  $adopt_s = $option{'adopt-ms'} / 1000;
  if ($adopt_s > 0) {
    listen_in($option{socket}) or refuse("$option{socket}: $!");
  }
  # Move the pipes away from descriptors 0 and 1, which are reserved for the children's standard streams.
  open(my $input, '<&', \*STDIN) && open(my $output, '>&', \*STDOUT)
    && open(STDIN, '<', '/dev/null') && open(STDOUT, '>', '/dev/null') or refuse("dup: $!");
  attach($input, $output);
  add_watch(fileno($signals), sub { sysread $signals, my $ignored, 4096; reap() }, 0);
  send_frame('ready', VERSION, $$, OLDEST, FEATURES);
  turn() until $over;
  stop_listening();
  end_spare();
  stop_everything();
  exit 0;
}

sub refuse {
  refuse_client(\*STDOUT, @_);
  exit 1;
}

# ---- the loop -------------------------------------------------------------------------------

sub turn {
  if ($wants_spare && is_idle()) {
    $wants_spare = 0;
    make_spare($null, \&warm_up, \&become_from_message);
  }
  flush_out() if wait_readable(!congested(), waiting_writer(), pause_length());
  end_leased();
  end_fenced();
  check_lingering();
  answer_late() if @late;
  answer_adopters() if @adopting;
  keep_only_survivors() if defined $orphaned_until && boot_seconds() >= $orphaned_until;
  check_survivors() if defined $check_survivors_at && boot_seconds() >= $check_survivors_at;
  flush_out();
}

sub pause_length {
  my $pause = defined $orphaned_until ? $orphaned_until - boot_seconds() : undef;
  $pause //= $check_survivors_at - boot_seconds() if defined $check_survivors_at;
  $pause = 0 if defined $pause && $pause < 0;
  my $look = free_daemon();
  $pause = $look if defined $look && !(defined $pause && $pause < $look);
  $pause = LATE_S if @late && !(defined $pause && $pause < LATE_S);
  for (values %restless) {
    return REMOVE_S if $_->{removing};
    $pause = LINGER_S unless defined $pause && $pause < LINGER_S;
  }
  my @deadlines = map { $fence{ $_->{id} } } fenced_sandboxes();
  push @deadlines, $hold_until if defined $hold_until && grep { $_->{occupied} } values %leased;
  for my $deadline (@deadlines) {
    my $left = $deadline - boot_seconds();
    $left = REMOVE_S if $left < REMOVE_S;
    $pause = $left unless defined $pause && $pause < $left;
  }
  return $pause;
}

my %command = (
  account      => \&find_account,
  sandbox      => \&make_sandbox,
  exec         => \&start_process,
  keep         => \&keep_descriptor,
  signal       => \&signal_one,
  'signal-all' => sub { my ($request, $box, $number) = @_; signal_all($box, $number); ok($request) },
  park         => sub { my ($request, $box) = @_; park_sandbox($box); ok($request) },
  pids         => sub { my ($request, $box) = @_; ok($request, members($box)) },
  remove       => \&remove_sandbox,
  resume       => \&resume_sandbox,
  watch        => \&watch_orphan,
);

# Messages that name no sandbox. Those in %unanswered have no request number and no reply.
my %unsandboxed = (
  accept      => \&accept_connection,
  arm         => \&arm_listener,
  automount   => \&make_automount,
  expire      => \&expire_automount,
  listen      => \&make_listener,
  settle      => \&settle_automount,
  unautomount => \&close_automount,
  unlisten    => \&close_listener,
);
my %unanswered = (
  close     => \&close_descriptor,
  connected => sub { send_frame('ready', VERSION, $$, OLDEST, FEATURES) },
  credit    => \&add_credit,
  adopt     => sub { push @adopting, @_ },
  hold      => \&extend_hold,
  note      => \&apply_note,
  'notify-credit' => \&add_notify_credit,
  quit      => sub { $quit = 1 },
  unread    => \&take_back_output,
);

sub dispatch {
  my ($name, @fields) = @_;
  if ($unanswered{$name}) { $unanswered{$name}->(@fields); return }
  if ($unsandboxed{$name}) { $unsandboxed{$name}->(@fields); return }
  my ($request, $id, @rest) = @fields;
  my $handler = $command{$name};
  if (!$handler) { failed($request, 'protocol', "unknown command $name"); return }
  my $subject = $name eq 'sandbox' ? $id : $sandbox{$id};
  if (!defined $subject) { failed($request, 'not-found', "no sandbox $id"); return }
  $handler->($request, $subject, @rest);
}

# ---- sandboxes ------------------------------------------------------------------------------

sub make_sandbox {
  my ($request, $id, $track, $notify, $credit, $clone, $leased, $group, @cgroups) = @_;
  if ($sandbox{$id}) { failed($request, 'exists', "sandbox $id exists"); return }
  my ($procs, $ignored) = eval { $track =~ m{^/} ? make_cgroups($track, @cgroups) : ([], []) };
  if (!$procs) { chomp(my $reason = $@); failed($request, 'resources', $reason); return }
  my $box = {
    id => $id, track => $track, procs => $procs, ignored => $ignored, credit => $credit,
    notify => $notify, main => {}, pipes => {}, occupied => 0, ended => [], held => [],
  };
  if ($notify ne '') {
    my $socket = open_notify($notify);
    if (!$socket) {
      failed($request, 'resources', "$notify: $!");
      remove_cgroups(cgroups_of($box));
      return;
    }
    $box->{socket} = $socket;
    add_watch(fileno($socket), sub { read_notify($box) }, 1);
  }
  if ($clone && -e "$track/cgroup.kill") {
    sysopen($box->{cgroup}, $track, O_RDONLY | O_DIRECTORY) or delete $box->{cgroup};
  }
  share_namespaces($box, $group);
  $sandbox{$id} = $box;
  $leased{$id} = $box if $leased;
  ok($request, @$ignored);
}

sub cgroups_of { return map { s{/cgroup\.procs$}{}r } @{ $_[0]{procs} } }

# After an exit it reads all that the socket can hold (net.unix.max_dgram_qlen), with credit or without.
sub read_notify {
  my ($box, $after_exit) = @_;
  # Bounded per turn, so that a chatty unit does not delay others.
  for (1 .. ($after_exit ? 1024 : 64)) {
    if (!$after_exit && ($box->{notify_credit} // 1) <= 0) { pause_watch(fileno $box->{socket}); return }
    my ($pid, $data, @numbers) = receive_notify($box->{socket}) or return;
    $box->{notify_credit}-- if defined $box->{notify_credit};
    my @keys = hold_descriptors($box->{id}, @numbers);
    my $dropped = announce($box, 'notify', $box->{id}, $pid, $data, @keys) or next;
    close_descriptor($_) for sent_with($dropped);
  }
}

# Returns the descriptor keys in a notification.
sub sent_with { my ($name, undef, undef, undef, @keys) = @{ $_[0] }; return $name eq 'notify' ? @keys : () }

sub add_credit {
  my ($id, $bytes) = @_;
  my $box = $sandbox{$id} or return;
  $box->{credit} += $bytes;
  resume_watch($_) for $box->{credit} > 0 ? keys %{ $box->{pipes} } : ();
}

# Messages are counted only for a daemon that gives credit for them.
sub add_notify_credit {
  my ($id, $messages) = @_;
  my $box = $sandbox{$id} or return;
  $box->{notify_credit} += $messages;
  resume_watch(fileno $box->{socket}) if $box->{socket};
}

sub signal_one {
  my ($request, $box, $pid, $number) = @_;
  # An unreaped child of ours keeps its pid; others are looked up, so that a reused pid is not hit.
  my $ours = $box->{main}{$pid} || grep { $_ == $pid } members($box);
  if ($ours && deliver($box, $number, $pid)) { ok($request) }
  else { failed($request, 'no-process', "no process $pid in sandbox $box->{id}") }
}

sub find_account {
  my ($request, $box, @wanted) = @_;
  my $uid = lend_account($box, @wanted);
  if (defined $uid) { ok($request, $uid) }
  else { failed($request, 'resources', 'no free user ID for a dynamic user') }
}

sub remove_sandbox {
  my ($request, $box) = @_;
  $box->{removing} = $request;
  $restless{ $box->{id} } = $box;
  $box->{deadline} = time + REMOVE_MAX_S;
  signal_all($box, 9);
}

# Once the lease has expired, leased units may run elsewhere, even if the daemon hangs.
sub lease_is_over { return defined $hold_until && boot_seconds() >= $hold_until }

# Subtracts the message's age: it may be read late, behind many starts or on an overloaded machine.
sub extend_hold {
  my ($ms, $said_at) = @_;
  my $late = defined $said_at ? monotonic_seconds() - $said_at / 1000 : 0;
  $hold_until = boot_seconds() + $ms / 1000 - $late;
}

sub end_leased { signal_all($_, 9) for grep { $_->{occupied} && lease_is_over() } values %leased }

# The note "fence ID" is a deadline in milliseconds of CLOCK_MONOTONIC, so reading it late does not extend it.
sub apply_note {
  my ($key, $value) = @_;
  take_note($key, $value);
  my ($id) = $key =~ /^fence (.*)/s or return;
  if ($value eq '') { delete $fence{$id} } else { $fence{$id} = boot_seconds() + $value / 1000 - monotonic_seconds() }
}

sub is_fenced_off { my $deadline = $fence{ $_[0] }; return defined $deadline && boot_seconds() >= $deadline }

sub fenced_sandboxes { return grep { defined && $_->{occupied} } map { $sandbox{$_} } keys %fence }

sub end_fenced { signal_all($_, 9) for grep { is_fenced_off($_->{id}) } fenced_sandboxes() }

# Finds the sandboxes that have lost their last process. Runs after children are reaped, and on a timer.
sub check_lingering {
  for my $box (values %restless) {
    # It is added again when it loses its main process, or is resumed or removed.
    if (!$box->{removing} && (!$box->{occupied} || $box->{parked} || %{ $box->{main} })) {
      delete $restless{ $box->{id} };
      next;
    }
    if (is_empty($box)) {
      send_frame('empty', $box->{id}) if $box->{occupied};
      $box->{occupied} = 0;
      next unless $box->{removing};
      # The kernel finishes a cgroup's last process a moment after it was reaped.
      if (remove_cgroups(cgroups_of($box))) { forget_sandbox($box) }
      elsif (time >= $box->{deadline}) {
        failed(delete $box->{removing}, 'busy', "a cgroup of $box->{id} cannot be removed: $!");
      }
    } elsif ($box->{removing}) {
      signal_all($box, 9);
      next if time < $box->{deadline};
      failed(delete $box->{removing}, 'busy', 'processes survive SIGKILL: ' . join ' ', members($box));
    }
  }
}

sub forget_sandbox {
  my ($box) = @_;
  for my $fd (keys %{ $box->{pipes} }) {
    remove_watch($fd);
    close $box->{pipes}{$fd};
  }
  if ($box->{socket}) {
    remove_watch(fileno $box->{socket});
    close $box->{socket};
    unlink $box->{notify};
    rmdir File::Basename::dirname($box->{notify});
  }
  clean_terminal($box->{terminal}) if defined $box->{terminal};
  return_account($box, grep { $_ != $box } values %sandbox);
  close_loose($box->{id});
  unpark($box);
  # Breaks the reference cycle between the sandbox and its exited processes.
  $box->{ended} = [];
  delete $_->{ $box->{id} } for \%sandbox, \%restless, \%leased;
  ok($box->{removing});
}

# ---- processes ------------------------------------------------------------------------------

sub start_process {
  my ($request, $box, @settings) = @_;
  if (($leased{ $box->{id} } && lease_is_over()) || is_fenced_off($box->{id})) {
    failed($request, 'resources', "the lease of $box->{id} has expired");
    return;
  }
  # After the lease has expired, start processes only for a live daemon. A write detects a dead one.
  if (lease_is_over()) { flush_out(); return unless attached() }
  my $spec = specification(@settings);
  if (@{ $spec->{own} }) {
    my @joined = eval { own_namespaces($box, @{ $spec->{own} }) };
    if (!@joined) { chomp(my $reason = $@); failed($request, 'resources', "a namespace: $reason"); return }
    push @{ $spec->{join} }, @joined;
    push @settings, map { (join => $_) } @joined;
  }
  my $child = use_spare($box, $spec, @settings) // fork_child($box, $spec);
  if (!$child) { failed($request, 'resources', "fork: $!"); return }
  my ($pid, $stdout, $stderr, $report) = @$child{qw(pid stdout stderr report)};
  my $process = {
    pid => $pid, box => $box, report => $report, reported => '', request => $request,
    pid_file => $spec->{'pid-file'}, tag => $spec->{tag} // '', pipes => [$stdout, $stderr],
    login => $spec->{login},
  };
  $process{$pid} = $process;
  $box->{main}{$pid} = 1;
  $box->{occupied} = 1;
  $box->{terminal} = $spec->{terminal} if defined $spec->{terminal};
  note_owner($box, @$spec{qw(user group remove-ipc)});
  watch_pipe($process, $stdout, 1);
  watch_pipe($process, $stderr, 2);
  nonblock($report);
  add_watch(fileno($report), sub { read_report($process) }, 0);
  if (!$process->{pid_file}) {
    if ($spec->{late}) { push @late, [boot_seconds() + LATE_S, $process] } else { answer($process) }
    return;
  }
  $launching++;
  # Output chunks carry the writer's pid, so reading waits until it is known.
  pause_watch(fileno $_) for $stdout, $stderr;
}

# Parses the settings of `exec` into a hash.
sub specification {
  my %spec = map { $_ => [] } qw(
    arg env supplementary rlimit detach-mount fd own namespace join mount seccomp pid-variable
  );
  while (my ($key, $value) = splice @_, 0, 2) {
    if (ref $spec{$key}) { push @{ $spec{$key} }, $value } else { $spec{$key} = $value }
  }
  return \%spec;
}

# Returns the keys of the descriptors to pass to the process.
sub handed_keys {
  my ($spec) = @_;
  my @keys = (@{ $spec->{fd} }, map { ($_ // '') =~ /^fd (.*)/s } @$spec{qw(stdin stdout stderr)});
  return @keys;
}

# The spare child cannot be used to pass descriptors, which it has closed, or for a container runtime, which must
# outlive a killed helper.
sub use_spare {
  my ($box, $spec, @settings) = @_;
  my ($procs, @join) = @{ $box->{procs} } or return undef;
  return undef if handed_keys($spec) || $spec->{'pid-file'} || $spec->{'same-group'};
  return take_spare($procs, $box->{notify}, join("\n", @join), @settings);
}

sub fork_child {
  my ($box, $spec) = @_;
  pipe(my $stdout, my $stdout_child) && pipe(my $stderr, my $stderr_child)
    && pipe(my $report, my $report_child) or return undef;
  my ($pid, $joined) = Child::fork_into($box);
  return undef unless defined $pid;
  if ($pid == 0) {
    my @join = @{ $box->{procs} };
    shift @join if $joined;
    my %handle = (stdin => $null, stdout => $stdout_child, stderr => $stderr_child, report => $report_child);
    # With hundreds of services, the inherited descriptors exceed the child's limit, and it could open no file.
    my @handed = grep { defined } map { listener_handle($_) // kept_handle($_) } handed_keys($spec);
    close_others(values %handle, @handed);
    become(\%handle, $box->{notify}, \@join, $spec);
  }
  return { pid => $pid, stdout => $stdout, stderr => $stderr, report => $report };
}

sub become {
  my ($handles, $notify, $join, $spec) = @_;
  Child::become(
    %$handles, spec => $spec, join => $join, notify => $notify, oom_adjust => $oom_adjust, signals => $blocked,
  );
}

sub become_from_message {
  my ($handles, $notify, $join, @settings) = @_;
  become($handles, $notify, [split /\n/, $join], specification(@settings));
}

sub warm_up {
  my ($handles) = @_;
  my $spec = specification(path => '', arg => '', env => '');
  Child::warm_up(
    %$handles, spec => $spec, join => [], notify => '', oom_adjust => $oom_adjust,
  );
}

# Replies to a start request with the pid, at most once.
sub answer {
  my ($process) = @_;
  my $request = delete $process->{request};
  ok($request, $process->{pid}) if defined $request;
}

# Replies even if the set-up hangs, so that the daemon can see and stop the process.
sub answer_late {
  my $now = boot_seconds();
  answer((shift @late)->[1]) while @late && (!defined $late[0][1]{request} || $late[0][0] <= $now);
}

sub watch_pipe {
  my ($process, $pipe, $stream) = @_;
  my $box = $process->{box};
  my $fd = fileno $pipe;
  nonblock($pipe);
  $box->{pipes}{$fd} = $pipe;
  add_watch($fd, sub { read_pipe($process, $pipe, $stream) }, 1);
  pause_watch($fd) if $box->{credit} <= 0;
}

# Returns the number of bytes read.
sub read_pipe {
  my ($process, $pipe, $stream, $without_credit) = @_;
  my $box = $process->{box};
  my $fd = fileno $pipe;
  if ($box->{credit} <= 0 && !$without_credit) {
    pause_watch($_) for keys %{ $box->{pipes} };
    return 0;
  }
  my $got = sysread $pipe, my $data, READ_SIZE;
  return 0 if !defined $got && ($! == EAGAIN || $! == EINTR);
  if (!$got) {
    remove_watch($fd);
    delete $box->{pipes}{$fd};
    close $pipe;
    return 0;
  }
  $box->{credit} -= $got;
  announce($box, 'output', $box->{id}, $process->{pid}, $stream, $data);
  drop_old_output($box) if defined $check_survivors_at;
  return $got;
}

# Tracks an orphan that was reparented to this helper, the subreaper, so that its exit is reported.
sub watch_orphan {
  my ($request, $box, $pid) = @_;
  my ($parent) = (slurp("/proc/$pid/stat") // '') =~ /.*\) \S (\d+)/s;
  if (($parent // 0) != $$ || !grep { $_ == $pid } members($box)) {
    failed($request, 'no-process', "no orphan $pid in sandbox $box->{id}");
    return;
  }
  $process{$pid} //= { pid => $pid, box => $box, tag => '', pipes => [] };
  $box->{main}{$pid} = 1;
  $box->{occupied} = 1;
  ok($request, $pid);
}

# The child's report: warnings and the failure, if any; the end of file means execve succeeded.
sub read_report {
  my ($process) = @_;
  my $report = $process->{report} or return;
  my $got = sysread $report, $process->{reported}, READ_SIZE, length $process->{reported};
  return if !defined $got || $got > 0;
  remove_watch(fileno $report);
  close delete $process->{report};
  my @records = unpack '(N/a)*', $process->{reported};
  while (my ($kind, $step, $code, $message) = splice @records, 0, 4) {
    if ($kind eq 'warning') { send_frame('warning', $process->{box}{id}, $process->{pid}, $step, $message) }
    else { $process->{failure} = [$step, $code, $message] }
  }
  return if $process->{pid_file};
  # Fork the next spare only now, because a concurrent fork would have slowed the start. Without a cgroup, the spare
  # would be mistaken for a process of the sandbox.
  $wants_spare = 1 if @{ $process->{box}{procs} };
  answer($process);
  send_frame('executed', $process->{pid}, @{ $process->{failure} // [] });
}

sub reap {
  my $reaped = 0;
  while (1) {
    # Orphans may exit as fast as they are reaped. The signal defers the rest to the next turn.
    if (++$reaped > REAP_MAX) { kill 'CHLD', $$; return }
    (my $pid = waitpid -1, POSIX::WNOHANG()) > 0 or return;
    my $status = $?;
    my $process = delete $process{$pid};
    if (!$process) {
      $early_exit{$pid} = $status if !forget_spare($pid, $status) && $launching;
      next;
    }
    read_report($process) while $process->{report};
    if ($process->{pid_file}) { launched($process, $status) }
    else { finished($process, end_of($process->{box}, $pid, $status)) }
  }
}

# Sends the remaining output, regardless of credit, before reporting the exit.
sub finished {
  my ($process, $status) = @_;
  my $box = $process->{box};
  for my $stream (1, 2) {
    my $pipe = $process->{pipes}[ $stream - 1 ] or next;
    next unless defined fileno $pipe;
    # Read only the bytes already there, because a remaining process may keep writing to the pipe.
    ioctl $pipe, FIONREAD, my $count = pack 'l', 0;
    my $left = unpack 'l', $count;
    while ($left > 0) { $left -= read_pipe($process, $pipe, $stream, 1) || $left }
  }
  read_notify($box, 1) if $box->{socket};
  note_logout($process->{login}, $process->{pid}, $status) if defined $process->{login};
  delete $box->{main}{ $process->{pid} };
  $restless{ $box->{id} } = $box;
  $process->{status} = $status;
  push @{ $box->{ended} }, $process;
  shift @{ $box->{ended} } if @{ $box->{ended} } > KEPT_ENDED;
  send_frame('exited', $process->{pid}, $status);
}

# Handles the exit of a container runtime. The container's first process, now a child of this helper, replaces it.
sub launched {
  my ($process, $status) = @_;
  my $box = $process->{box};
  my $file = delete $process->{pid_file};
  my $pid = $status == 0 ? slurp($file) : undef;
  if (!defined $pid || $pid !~ /^(\d+)/) {
    answer($process);
    my $end = $status & 127 ? 'was killed by signal ' . ($status & 127) : 'exited with status ' . ($status >> 8);
    send_frame('executed', $process->{pid},
      @{ $process->{failure} // ['RUNTIME', 203, "the container runtime $end"] });
    finished($process, $status);
  } else {
    $pid = $1;
    delete $box->{main}{ $process->{pid} };
    $process->{pid} = $pid;
    $process{$pid} = $process;
    $box->{main}{$pid} = 1;
    answer($process);
    send_frame('executed', $pid);
    add_credit($box->{id}, 0);
    if (defined(my $early = delete $early_exit{$pid})) {
      delete $process{$pid};
      finished($process, $early);
    }
  }
  %early_exit = () unless --$launching;
}

# ---- losing and adopting a daemon -----------------------------------------------------------

# Without a daemon the helper stops everything, at once or when none has connected in time. Events are kept for the
# next daemon: all exits, and a bounded amount of output and notifications.
sub daemon_lost {
  my (@unsent) = @_;
  if ($quit || $adopt_s == 0) { $over = 1; return }
  my $now = boot_seconds();
  # Units must stop before they start elsewhere, however busy this machine is.
  set_realtime(1);
  $orphaned_until //= defined $hold_until ? $hold_until : $now + $adopt_s;
  ($hold_until, @adopting, @late) = (undef);
  drop_connections();
  # The next daemon restarts the request numbers.
  delete $_->{request} for values %process;
  for my $box (values %sandbox) {
    if ($box->{track} eq 'none') {
      # These are the daemon's own commands, which the next daemon runs again.
      $box->{removing} //= '-';
      $restless{ $box->{id} } = $box;
      $box->{deadline} = time + REMOVE_MAX_S;
      signal_all($box, 9);
      next;
    }
    delete $box->{notify_credit};
    resume_watch(fileno $box->{socket}) if $box->{socket};
    park_sandbox($box);
  }
  for my $frame (@unsent) {
    my ($name, $id) = @$frame;
    next unless $name eq 'output' || $name eq 'notify';
    announce($sandbox{$id}, @$frame) if $sandbox{$id};
  }
  close_loose($_->{id}, map { sent_with($_) } @{ $_->{held} }) for values %sandbox;
}

sub park_sandbox {
  my ($box) = @_;
  park($box);
  add_credit($box->{id}, 0);
}

sub take_back_output {
  my ($id, $pid, $stream, $hex) = @_;
  put_back($sandbox{$id}, $pid, $stream, pack 'H*', $hex) if $sandbox{$id};
}

sub survives { my ($id) = @_; return has_note("survives $id") && !$leased{$id} }

sub any_survivor_runs { return scalar grep { survives($_->{id}) && !is_empty($_) } values %sandbox }

# No daemon has come in time. Everything but the survivors may now run elsewhere, so it is killed, and
# the next daemon finds no trace of it.
sub keep_only_survivors {
  undef $orphaned_until;
  if (!any_survivor_runs()) { $over = 1; return }
  for my $box (values %sandbox) {
    if (survives($box->{id})) {
      drop_old_output($box);
      resume_watch($_) for keys %{ $box->{pipes} };
      next;
    }
    remove_sandbox('-', $box);
    boost_killed($_) for members($box);
  }
  close_all_listeners();
  end_automounts();
  close_descriptor($_->[0]) for grep { !survives($_->[1]) } kept_descriptors();
  apply_note($_, '') for grep { !survives(s/.* //sr) } map { $_->[0] } notes();
  set_realtime(%fence ? 1 : 0);
  $check_survivors_at = boot_seconds() + SURVIVORS_S;
}

# If the socket was deleted with the runtime's directory, no daemon can ever adopt the survivors.
sub check_survivors {
  $over = 1 unless is_reachable() && any_survivor_runs();
  $check_survivors_at = boot_seconds() + SURVIVORS_S;
}

# Sends the kept state to a new daemon, once no launch or removal is in progress.
sub answer_adopters {
  return if $launching || grep { $_->{removing} } values %sandbox;
  ($orphaned_until, $check_survivors_at) = ();
  set_realtime(0);
  for my $box (values %sandbox) {
    send_frame('kept-sandbox', $box->{id});
    for my $process (@{ $box->{ended} }, grep { $_->{box} == $box } values %process) {
      send_frame('kept-process', $box->{id}, $process->{pid}, $process->{tag},
        $process->{report} ? 0 : 1, $process->{status} // '', @{ $process->{failure} // [] });
    }
  }
  close_hung_up();
  send_frame('kept-descriptor', @$_) for kept_descriptors();
  send_frame('kept-note', @$_) for notes();
  ok($_) for splice @adopting;
}

# Resumes the events of an adopted sandbox, starting with the buffered ones.
sub resume_sandbox {
  my ($request, $box, $credit) = @_;
  $box->{credit} = $credit;
  ok($request, @{ $box->{ignored} });
  for my $frame (unpark($box)) {
    $box->{credit} -= length $frame->[4] if $frame->[0] eq 'output';
    send_frame(@$frame);
  }
  # Report `empty` again, because the earlier report may have gone to the daemon that died.
  $box->{occupied} = 1;
  $restless{ $box->{id} } = $box;
  add_credit($box->{id}, 0);
}

# ---- shutdown -------------------------------------------------------------------------------

# The daemon is gone. Its units may be started elsewhere at once, so no process may remain.
sub stop_everything {
  set_realtime(1);
  my @boxes = grep { $_->{track} ne 'none' || %{ $_->{main} } } values %sandbox;
  if ($grace_ms > 0) {
    signal_all($_, 15) for @boxes;
    my $tries = $grace_ms / 10;
    while ($tries-- > 0) {
      reap_quietly();
      last unless grep { !is_empty($_) } @boxes;
      select undef, undef, undef, 0.01;
    }
  }
  # Repeats SIGKILL for ten seconds. A process that survives this is blocked in the kernel.
  for (1 .. 2000) {
    for my $box (@boxes) {
      signal_all($box, 9);
      boost_killed($_) for members($box);
    }
    reap_quietly();
    last unless grep { !is_empty($_) } @boxes;
    select undef, undef, undef, 0.005;
  }
  end_automounts();
  for my $box (values %sandbox) {
    unlink $box->{notify};
    return_account($box);
    # The sandbox's own directories, then the runtime's, which is removed with its last sandbox.
    for my $directory (cgroups_of($box), $box->{notify} =~ m{^(.+)/}) {
      remove_cgroups($directory);
      rmdir $directory =~ s{(?:/[^/]+\.slice)*/[^/]+$}{}r;
    }
  }
}

sub reap_quietly {
  while ((my $pid = waitpid -1, POSIX::WNOHANG()) > 0) {
    my $process = delete $process{$pid} or next;
    delete $process->{box}{main}{$pid};
  }
}

main();
