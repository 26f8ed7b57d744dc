# Holds the socket that one container has mounted, and passes its connections to flotillad. A mount
# keeps the socket that it was made with, so this process must outlive every daemon. It therefore
# never looks at the bytes: a later release changes the API without replacing it.
#
# It takes the two sockets' names, the file of process IDs and the most connections. It prints a line
# once it listens. It is Perl because each such container has one, and Node needs many times the memory.

use strict;
use warnings;
use Socket qw(AF_UNIX SOCK_STREAM SHUT_WR pack_sockaddr_un);
use Errno qw(EAGAIN ENOENT);

my ($mounted_socket, $daemon_socket, $pids_file, $connections_max) = @ARGV;
my ($NONBLOCK, $SET_FLAGS) = (0x800, 4);
my $CHUNK = 1 << 18;
my $CHECK_SECONDS = 2;
# A connection waits for a daemon as long as a handover may take, which is a minute.
my ($RETRY_SECONDS, $RETRIES_MAX) = (0.1, 600);

# By descriptor, the ends of all connections. An end's "unsent" has what is still to be written to it.
my %ends;
# The clients that no daemon has accepted yet.
my @waiting;
my ($readers, $writers) = ('', '');

$0 = 'flotilla-docker';
$SIG{PIPE} = 'IGNORE';

socket(my $listener, AF_UNIX, SOCK_STREAM | $NONBLOCK, 0) or die "socket: $!\n";
bind $listener, pack_sockaddr_un($mounted_socket) or die "cannot bind $mounted_socket: $!\n";
listen $listener, 4096 or die "cannot listen on $mounted_socket: $!\n";
# Any user of the container may connect. On the machine, only root can enter the directory.
chmod 0666, $mounted_socket or die "cannot change the mode of $mounted_socket: $!\n";
vec($readers, fileno $listener, 1) = 1;
syswrite STDOUT, "ready\n";

my ($until_retry, $checked_at) = ($RETRY_SECONDS, time);
while (1) {
  my $timeout = @waiting ? $until_retry : $CHECK_SECONDS;
  my ($count, $left) = select my $readable = $readers, my $writable = $writers, undef, $timeout;
  next if $count < 0;
  $until_retry = $left if @waiting;

  my @writable = ends_in($writable);
  my @readable = ends_in($readable);
  $_->{socket} and flush($_) for @writable;
  $_->{socket} and copy($_) for @readable;
  accept_client() if vec $readable, fileno $listener, 1;

  if ($until_retry <= 0) {
    $until_retry = $RETRY_SECONDS;
    $_->{retries}++ for @waiting;
    @waiting = grep { !pair($_->{socket}) && $_->{retries} < $RETRIES_MAX } @waiting;
  }
  if (abs(time - $checked_at) >= $CHECK_SECONDS) {
    $checked_at = time;
    exit if !is_needed();
  }
}

# The daemon removes the directory after the container's last process. It may have died instead.
sub is_needed {
  stat $mounted_socket or return $! != ENOENT;
  open my $file, '<', $pids_file or return $! != ENOENT;
  my $pids = <$file> // '';
  close $file;
  return scalar grep { -e "/proc/$_" } split ' ', $pids;
}

sub ends_in {
  my ($set) = @_;
  my $bits = unpack 'b*', $set;
  my @found;
  for (my $at = index $bits, '1'; $at >= 0; $at = index $bits, '1', $at + 1) {
    push @found, $ends{$at} // ();
  }
  return @found;
}

sub accept_client {
  my $client;
  if (!accept $client, $listener) {
    # Without a free descriptor, the listener stays readable.
    select undef, undef, undef, 0.01 if $! != EAGAIN;
    return;
  }
  return if keys(%ends) / 2 + @waiting >= $connections_max;
  fcntl $client, $SET_FLAGS, $NONBLOCK;
  push @waiting, { socket => $client, retries => 0 } if !pair($client);
  return;
}

# Connects a client to the daemon. Returns false if none listens.
sub pair {
  my ($client_socket) = @_;
  socket(my $socket, AF_UNIX, SOCK_STREAM | $NONBLOCK, 0) or return 0;
  connect $socket, pack_sockaddr_un($daemon_socket) or return 0;

  my $client = { socket => $client_socket };
  my $daemon = { socket => $socket, other => $client, is_daemon => 1 };
  $client->{other} = $daemon;
  for my $end ($client, $daemon) {
    $ends{fileno $end->{socket}} = $end;
    vec($readers, fileno $end->{socket}, 1) = 1;
  }
  return 1;
}

sub copy {
  my ($from) = @_;
  my $to = $from->{other};
  my $count = sysread $from->{socket}, $to->{unsent}, $CHUNK;
  return flush($to) if $count;
  return if !defined $count && $! == EAGAIN;
  # The daemon never reads on after it has finished writing.
  return unpair($from) if $from->{is_daemon} || !defined $count;

  # A client that has finished writing may still get an answer.
  vec($readers, fileno $from->{socket}, 1) = 0;
  shutdown $to->{socket}, SHUT_WR;
  return;
}

# An end is read only while the other has nothing unsent, so each holds at most one chunk.
sub flush {
  my ($to) = @_;
  my $count = syswrite $to->{socket}, $to->{unsent};
  my $has_failed = !defined $count && $! != EAGAIN;
  return unpair($to) if $has_failed && !$to->{is_daemon};
  substr $to->{unsent}, 0, $count // 0, '';

  # A daemon that takes no more may have answered, so its end is still read.
  my $is_behind = $to->{unsent} ne '';
  vec($writers, fileno $to->{socket}, 1) = $is_behind && !$has_failed ? 1 : 0;
  vec($readers, fileno $to->{other}{socket}, 1) = $is_behind ? 0 : 1;
  # An idle connection keeps no buffer.
  undef $to->{unsent} if !$is_behind;
  return;
}

sub unpair {
  my ($one) = @_;
  for my $end ($one, delete $one->{other}) {
    my $socket = delete $end->{socket};
    vec($_, fileno $socket, 1) = 0 for $readers, $writers;
    delete $ends{fileno $socket};
    close $socket;
  }
  return;
}
