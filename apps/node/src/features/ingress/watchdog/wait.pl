# Usage: perl wait.pl CADDY-PID DIRECTORY API-SOCKET
# Runs the check of a proxy's backends while flotillad is not healthy, and exits with Caddy. It is in
# Perl because it waits all the time, for which Node would need 40 MB.
use strict;
use warnings;
use Fcntl qw(LOCK_EX LOCK_NB);
use Socket qw(AF_UNIX SOCK_STREAM pack_sockaddr_un);

use constant {
  PAUSE_S        => 5,
  FAILURES_MAX   => 3,      # so that a quick restart of flotillad starts no check
  SYS_PIDFD_OPEN => 434,    # on all architectures
  SOCK_NONBLOCK  => 2048,
};

my ($caddy, $directory, $api) = @ARGV;
$0 = 'flotilla-proxy-watchdog';
$SIG{PIPE} = 'IGNORE';

sub is_readable {
  my ($descriptor, $seconds) = @_;
  my $set = '';
  vec($set, $descriptor, 1) = 1 if $descriptor >= 0;
  return select($set, undef, undef, $seconds) > 0;
}

# A daemon that hangs accepts connections until its backlog is full, so nothing here may block.
sub is_daemon_healthy {
  socket(my $socket, AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0) or return 0;
  connect($socket, pack_sockaddr_un($api)) or return 0;
  syswrite $socket, "GET /health HTTP/1.0\r\n\r\n";
  return 0 unless is_readable(fileno $socket, 1);
  sysread $socket, my $answer, 4096;
  return ($answer // '') =~ m{^HTTP/\S+ 200};
}

# Each flotillad names its own program, because an update deletes the earlier one.
sub run_check {
  open my $file, '<', "$directory/command" or return;
  chomp(my @command = <$file>);
  system { $command[0] } @command;
}

# Each flotillad starts a watchdog, and the first one stays.
open my $lock, '>', "$directory/lock" or exit 1;
flock $lock, LOCK_EX | LOCK_NB or exit 0;

my $pidfd    = syscall SYS_PIDFD_OPEN, 0 + $caddy, 0;
my $failures = 0;
while (!is_readable($pidfd, PAUSE_S) && kill 0, $caddy) {
  $failures = is_daemon_healthy() ? 0 : $failures + 1;
  run_check() if $failures >= FAILURES_MAX || -e "$directory/closed";
}
