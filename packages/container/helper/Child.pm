# The steps of a child between fork and execve. They follow systemd's order, and fail with its exit codes
# (systemd.exec(5), "Process Exit Codes").
package Child;
use strict;
use warnings;
use Errno qw(EACCES ENOENT ENOTDIR EPERM);
use Fcntl qw(F_GETFL F_SETFL O_APPEND O_CREAT O_NOCTTY O_NONBLOCK O_RDONLY O_RDWR O_TRUNC O_WRONLY);
use Cgroup;
use Descriptors;
use Listeners;
use Logins;
use POSIX ();
use Protection;
use Scheduling;
use System;
use Terminal;

use constant {
  SEARCH_PATH => '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin',
  FILES       => 1024,
  WAIT_STEP_MS => 20,
};

my $can_clone = 1;
my $takes_terminal = qr/^(?:wait|force|fail) /;

# Node raises its RLIMIT_NOFILE to the maximum, and its parent may have too. As in systemd, a service must ask for
# more descriptors than select(2) supports.
my $files = pack 'Q2', 0, 0;
if ($SYS && syscall($SYS->{prlimit64}, 0, 7, 0, $files) == 0) {
  my ($soft, $hard) = unpack 'Q2', $files;
  $files = pack 'Q2', $soft < FILES ? $soft : FILES, $hard;
} else { undef $files }

# clone3(2) puts a child into its v2 cgroup at birth, which spares a migration (1 to 2 ms: it waits
# for an RCU grace period). The raw call is fine here: one thread, and execve follows soon.
sub fork_into {
  my ($box) = @_;
  if ($can_clone && $box->{cgroup}) {
    my $into_cgroup = 1 << 33;
    my $arguments = pack 'Q11', $into_cgroup, 0, 0, 0, POSIX::SIGCHLD(), (0) x 5,
      fileno $box->{cgroup};
    my $pid = syscall $SYS->{clone3}, $arguments, length $arguments;
    return ($pid, 1) if $pid >= 0;
    # An old kernel or a seccomp filter: do not try again. A full cgroup is reported by the join after fork.
    $can_clone = 0 if $!{ENOSYS} || $!{EINVAL} || $!{EPERM};
  }
  return (fork, 0);
}

sub give_up {
  my ($report, $step, $code, $message) = @_;
  syswrite $report, pack '(N/a)*', 'failed', $step, $code, $message;
  POSIX::_exit($code);
}

# After a fork each written page is copied first, which can take as long as all system calls together,
# so steps that a process does not need are skipped.
#
# Never returns. Takes spec (the settings of `exec`), join (cgroup.procs files), notify (the notify
# socket's path), oom_adjust (to give back what the helper took), signals (to unblock), and
# the handles stdin, stdout, stderr and report.
sub become {
  my (%given) = @_;
  my $fail = sub { give_up($given{report}, @_) };
  eval { prepare(\%given, $fail) };
  $fail->('EXEC', 203, "$@");
}

# Runs all steps without executing anything, so that an idle spare child has copied the pages that it will need.
# Signals stay blocked: the spare may have been taken already, and its signals are meant for the new program.
sub warm_up {
  my (%given) = @_;
  eval { prepare({ %given, signals => POSIX::SigSet->new }, sub { die "nothing to execute\n" }) };
}

sub prepare {
  my ($given, $fail) = @_;
  my ($spec, $stdin, $stdout, $stderr, $report) = @$given{qw(spec stdin stdout stderr report)};
  $SIG{PIPE} = 'IGNORE' if ($spec->{sigpipe} // '') eq 'ignore';
  # Perl ignores SIGFPE, and an ignored signal stays ignored after execve.
  $SIG{FPE} = 'DEFAULT';
  $spec->{'same-group'} or getpgrp == $$ or POSIX::setsid() or $fail->('SETSID', 220, "setsid: $!");
  for my $procs (@{ $given->{join} }) {
    join_cgroup($procs) or $fail->('CGROUP', 219, "$procs: $!");
  }
  adjust_oom_score($spec->{oom}, $given->{oom_adjust}, $report, $fail);
  my $waits = $spec->{wait};
  clean_terminal($spec->{terminal}) if defined $spec->{terminal};
  # Set before signals are unblocked, as they also are to wait for a terminal, because it may be pending already.
  $SIG{CONT} = sub { $waits = 0 } if $waits;
  $stdin = open_input($spec->{stdin}, $given->{signals}) // $fail->('STDIN', 208, "standard input: $!")
    if defined $spec->{stdin};
  leave_terminal($stdin) if $spec->{'pid-file'} && -t $stdin;
  defined POSIX::dup2(fileno $stdin, 0) or $fail->('STDIN', 208, "dup2: $!");
  $stdout = open_output($spec->{stdout}) // $fail->('STDOUT', 209, "$spec->{stdout}: $!")
    if defined $spec->{stdout};
  defined POSIX::dup2(fileno $stdout, 1) or $fail->('STDOUT', 209, "dup2: $!");
  if (defined $spec->{stderr}) {
    my ($one, $other) = map { ($_ // '') =~ s/^\w+ //r } @$spec{qw(stdout stderr)};
    $stderr = $one eq $other ? $stdout : open_output($spec->{stderr})
      // $fail->('STDERR', 222, "$spec->{stderr}: $!");
  }
  defined POSIX::dup2(fileno $stderr, 2) or $fail->('STDERR', 222, "dup2: $!");
  $report = $given->{report} = hand_over($spec, $report) if @{ $spec->{fd} };
  push @{ $spec->{env} }, map { "$_=$$" } @{ $spec->{'pid-variable'} };
  syscall($SYS->{prlimit64}, 0, 7, $files, 0) if defined $files;
  set_limits($spec, $report) if @{ $spec->{rlimit} };
  umask($spec->{umask} // 0022);
  schedule($fail, $spec);
  if (defined $spec->{coredump}) {
    spew('/proc/self/coredump_filter', "0x$spec->{coredump}")
      or $fail->('LIMITS', 205, "coredump filter: $!");
  }
  if (defined $spec->{personality}) {
    syscall($SYS->{personality}, $spec->{personality} + 0) >= 0
      or $fail->('PERSONALITY', 230, "personality: $!");
  }
  join_keyring($fail, $spec->{keyring}) if defined $spec->{keyring};
  # Do this while all files are still visible and writable.
  my $account = find_account($given->{notify}, $spec, $fail);
  my $owner = $spec->{owner} // $account->{uid};
  give_terminal($stdin, $owner) if defined $owner && ($spec->{stdin} // '') =~ $takes_terminal;
  if (defined $account->{uid} && defined(my $cgroup = $spec->{'own-cgroup'})) {
    give_cgroup($cgroup, @$account{qw(uid gid)}) or $fail->('CGROUP', 219, "$cgroup: $!");
  }
  note_login($spec->{login}, scalar getpwuid($account->{uid} // 0)) if defined $spec->{login};
  detach_mounts($spec, $fail) if @{ $spec->{'detach-mount'} };
  join_namespaces($fail, @{ $spec->{join} }) if @{ $spec->{join} };
  enter_namespaces($fail, @$spec{qw(namespace mount propagation mount-root)})
    if @{ $spec->{namespace} } || @{ $spec->{mount} } || defined $spec->{propagation};
  give_up_capabilities($fail, $spec->{capabilities}) if defined $spec->{capabilities};
  change_user($account, $spec, $fail);
  take_ambient($fail, $spec->{ambient}) if $spec->{ambient};
  if (defined $spec->{cwd}) {
    chdir $spec->{cwd} or $fail->('CHDIR', 200, "$spec->{cwd}: $!");
  } else { chdir '/' }
  # PR_SET_PDEATHSIG: the children exit if this helper is killed.
  syscall($SYS->{prctl}, 1, 9, 0, 0, 0) unless $spec->{'pid-file'};
  refuse_new_privileges($fail) if $spec->{'no-new-privileges'};
  POSIX::sigprocmask(POSIX::SIG_UNBLOCK(), $given->{signals});
  for (my $ms = 0; $waits && $ms < $waits; $ms += WAIT_STEP_MS) { select undef, undef, undef, WAIT_STEP_MS / 1000 }
  execute($spec, $fail);
}

# Opens standard input: a file, a held descriptor, or a setting's data in an anonymous memory file.
sub open_input {
  my ($kind, $value) = split / /, $_[0], 2;
  return held_handle($value) if $kind eq 'fd';
  return take_terminal($kind, $value, $_[1]) if $_[0] =~ $takes_terminal;
  if ($kind eq 'path') {
    sysopen(my $file, $value, O_RDONLY | O_NOCTTY) or return undef;
    return $file;
  }
  my $fd = syscall $SYS->{memfd_create}, my $name = 'stdin', 0;
  open(my $file, '+<&=', $fd) or return undef;
  syswrite $file, pack 'H*', $value;
  sysseek $file, 0, 0;
  return $file;
}

# Returns a descriptor that the helper holds, in blocking mode, as programs expect of standard streams.
sub held_handle {
  my $handle = listener_handle($_[0]) // kept_handle($_[0]) // do { $! = ENOENT; return undef };
  fcntl $handle, F_SETFL, fcntl($handle, F_GETFL, 0) & ~O_NONBLOCK;
  return $handle;
}

my %open_flags = (append => O_APPEND, truncate => O_TRUNC, overwrite => 0);

# As root, before the user changes: as systemd opens them.
sub open_output {
  return \*STDIN if $_[0] eq 'stdin';
  my ($how, $path) = split / /, $_[0], 2;
  return held_handle($path) if $how eq 'fd';
  return open_terminal($path, O_WRONLY) if $how eq 'terminal';
  sysopen(my $file, $path, O_WRONLY | O_CREAT | O_NOCTTY | $open_flags{$how}, 0644) or return undef;
  return $file;
}

# Sets the requested OOM score, or restores the one from before the helper lowered its own.
sub adjust_oom_score {
  my ($wanted, $inherited, $report, $fail) = @_;
  if (defined $wanted) {
    return if spew('/proc/self/oom_score_adj', $wanted);
    # Lowering it takes CAP_SYS_RESOURCE, which containers lack. systemd continues without it too.
    $! == EACCES || $! == EPERM or $fail->('OOM_ADJUST', 206, "OOM score $wanted: $!");
    syswrite $report, pack '(N/a)*', 'warning', 'OOM_ADJUST', 206, "OOM score $wanted: $!";
  }
  spew('/proc/self/oom_score_adj', $inherited) if defined $inherited;
}

# Passes sockets (systemd.socket(5)) and stored descriptors as descriptors 3 and up, with their environment variables.
# Any of them, or the report pipe, may have one of those numbers, so all are moved away first. Returns the report
# pipe.
sub hand_over {
  my ($spec, $report) = @_;
  my @handles;
  for my $key (@{ $spec->{fd} }) {
    my $socket = listener_handle($key);
    # Blocking mode belongs to the socket, so reset whatever the previous service set.
    fcntl $socket, F_SETFL, $spec->{'non-blocking'} ? O_NONBLOCK : 0 if $socket;
    push @handles, $socket // kept_handle($key) // die "no descriptor $key\n";
  }
  my ($f_dupfd_cloexec, $above) = (1030, 64 + @handles);
  my @high = map { fcntl $_, $f_dupfd_cloexec, $above } @handles;
  my $moved = fcntl $report, $f_dupfd_cloexec, $above;
  open(my $kept, '>&=', $moved);
  POSIX::dup2($high[$_], 3 + $_) for 0 .. $#high;
  push @{ $spec->{env} }, "LISTEN_PID=$$", 'LISTEN_FDS=' . @handles;
  return $kept;
}

# execve(2) itself: execvp(3) would hand a file without #! to a shell, which systemd does not.
sub execute {
  my ($spec, $fail) = @_;
  my $path = $spec->{path};
  my @candidates = ($path);
  if ($path !~ m{/}) {
    my ($search) = map { /^PATH=(.*)/s ? $1 : () } @{ $spec->{env} };
    @candidates = map { "$_/$path" } grep { $_ ne '' } split /:/, $search // SEARCH_PATH;
  }
  my $arguments = pack 'p*', @{ $spec->{arg} }, undef;
  my $environment = pack 'p*', @{ $spec->{env} }, undef;
  if (@{ $spec->{seccomp} }) {
    # Check first, because a seccomp filter may prevent reporting that the program is missing.
    my @runnable = grep { -f && -x } @candidates;
    $! = (grep { -e } @candidates) ? EACCES : ENOENT;
    $fail->('EXEC', 203, "$path: $!") unless @runnable;
    @candidates = @runnable;
    filter_calls($fail, @{ $spec->{seccomp} });
  }
  my $reason = ENOENT;
  for my $candidate (@candidates) {
    syscall($SYS->{execve}, $candidate, $arguments, $environment);
    my $error = $! + 0;
    if ($error != ENOENT && $error != ENOTDIR && $error != EACCES) { $reason = $error; last }
    $reason = $error unless $error == ENOENT && @candidates > 1;
  }
  $! = $reason;
  $fail->('EXEC', 203, "$path: $!");
}

sub set_limits {
  my ($spec, $report) = @_;
  for (@{ $spec->{rlimit} }) {
    my ($number, @wanted) = split /:/;
    my $new = pack 'Q2', @wanted;
    next if syscall($SYS->{prlimit64}, 0, $number + 0, $new, 0) == 0;
    my $why = "$!";
    my $old = pack 'Q2', 0, 0;
    # Without CAP_SYS_RESOURCE a hard limit only goes down: come as near as is allowed.
    if ($! == EPERM && syscall($SYS->{prlimit64}, 0, $number + 0, 0, $old) == 0) {
      my (undef, $hard) = unpack 'Q2', $old;
      $new = pack 'Q2', map { $_ < $hard ? $_ : $hard } @wanted;
      syscall($SYS->{prlimit64}, 0, $number + 0, $new, 0);
    }
    syswrite $report, pack '(N/a)*', 'warning', 'LIMITS', 205, "limit $number to $wanted[0]:$wanted[1]: $why";
  }
}

sub detach_mounts {
  my ($spec, $fail) = @_;
  my @mounts = @{ $spec->{'detach-mount'} } or return;
  syscall($SYS->{unshare}, 0x20000) == 0 or $fail->('NAMESPACE', 226, "unshare: $!");
  # MS_REC | MS_SLAVE: changes do not propagate to the host.
  my ($none, $root) = ('none', '/');
  syscall($SYS->{mount}, $none, $root, 0, 0x4000 | 0x80000, 0) == 0
    or $fail->('NAMESPACE', 226, "mount: $!");
  for my $mount (@mounts) {
    syscall($SYS->{umount2}, "$mount", 2) == 0 or $fail->('NAMESPACE', 226, "umount $mount: $!");
  }
}

# Resolves the process's user and groups, and gives that user the directory of the notify socket.
sub find_account {
  my ($notify, $spec, $fail) = @_;
  my ($uid, $gid, @groups, $name);
  if (defined $spec->{user}) {
    my @entry = $spec->{user} =~ /^\d+$/ ? getpwuid $spec->{user} : getpwnam $spec->{user};
    if (@entry) { ($name, $uid, $gid) = @entry[0, 2, 3] }
    # A bare number needs no entry; its group is then the same number, never root's.
    elsif ($spec->{user} =~ /^\d+$/) { $uid = $gid = $spec->{user} }
    else { $fail->('USER', 217, "user $spec->{user} is not known") }
  }
  $gid = group_id($spec->{group}, $fail) if defined $spec->{group};
  my @extra = map { group_id($_, $fail) } @{ $spec->{supplementary} };
  if (defined $name) {
    while (my @entry = getgrent) {
      push @groups, $entry[2] if grep { $_ eq $name } split ' ', $entry[3];
    }
    endgrent;
  }
  my $owner = $spec->{owner} // $uid;
  if (defined $owner && $notify ne '') {
    my ($directory) = $notify =~ m{^(.*)/};
    chown $owner, -1, $directory;
  }
  $fail->('GROUP', 216, 'only root may set supplementary groups') if @extra && $> != 0;
  my %seen;
  my @all = grep { !$seen{$_}++ } (defined $gid ? $gid : ()), @groups, @extra;
  return { uid => $uid, gid => $gid, groups => (defined $uid || @extra) && $> == 0 ? \@all : undef };
}

sub change_user {
  my ($account, $spec, $fail) = @_;
  my ($uid, $gid, $groups) = @$account{qw(uid gid groups)};
  if ($groups) {
    my @all = @$groups;
    my $list = pack 'L*', @all;
    syscall($SYS->{setgroups}, scalar @all, $list) == 0 or $fail->('GROUP', 216, "setgroups: $!");
  }
  enter_own_users($fail, $uid // 0, $gid // 0, $spec->{capabilities}) if $spec->{'own-users'};
  # Not earlier, because entering a user namespace resets both.
  set_secure_bits($fail, $spec->{'secure-bits'}) if defined $spec->{'secure-bits'};
  # PR_SET_KEEPCAPS: keep the future ambient capabilities across the change of user.
  syscall($SYS->{prctl}, 8, 1, 0, 0, 0) if $spec->{ambient};
  if (defined $gid && ($gid != POSIX::getgid() || $gid != POSIX::getegid())) {
    POSIX::setgid($gid) or $fail->('GROUP', 216, "setgid $gid: $!");
  }
  if (defined $uid && ($uid != $< || $uid != $>)) {
    POSIX::setuid($uid) or $fail->('USER', 217, "setuid $uid: $!");
  }
}

sub group_id {
  my ($group, $fail) = @_;
  return $group + 0 if $group =~ /^\d+$/;
  my $gid = getgrnam $group;
  $fail->('GROUP', 216, "group $group is not known") unless defined $gid;
  return $gid;
}

1;
