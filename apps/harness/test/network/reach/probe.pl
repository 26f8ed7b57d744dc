# probe.pl serve NAME PROTOCOL/ADDRESS/PORT... answers with NAME on each socket.
# probe.pl ask SECONDS FILE tries each line `LABEL PROTOCOL/ADDRESS/PORT` of FILE, and prints `LABEL ANSWER`.
# The address `gateway` is the caller's own gateway.

use strict;
use warnings;
use IO::Select;
use IO::Socket::IP;

my %NUMBER = (tcp => 6, udp => 17);
my %TYPE = (tcp => SOCK_STREAM, udp => SOCK_DGRAM);
my $ALARM = 14;
my ($mode, @arguments) = @ARGV;
$mode eq 'serve' ? serve(@arguments) : ask(@arguments);

sub open_socket {
  my ($side, $target, @options) = @_;
  my ($protocol, $address, $port) = split m{/}, $target;
  $address = gateway() if $address eq 'gateway';
  return IO::Socket::IP->new(
    "${side}Host" => $address, "${side}Service" => $port,
    Proto => $NUMBER{$protocol}, Type => $TYPE{$protocol}, GetAddrInfoFlags => 0, @options);
}

# On an internal network, Docker adds no default route. The gateway is then the subnet's first address.
sub gateway {
  open(my $file, '<', '/proc/net/route') or die "routes: $!\n";
  my (undef, $route) = <$file>;
  my (undef, $network, $via) = split ' ', $route;
  return join '.', unpack 'C4', pack 'L', hex($via) || hex($network) + unpack 'L', "\0\0\0\1";
}

sub serve {
  my ($name, @targets) = @_;
  my $sockets = IO::Select->new(
    map { open_socket('Local', $_, /^tcp/ ? (Listen => 128) : ()) or die "$_: $@\n" } @targets);
  local $SIG{PIPE} = 'IGNORE';
  while (1) {
    for my $socket ($sockets->can_read) {
      if ($socket->socktype == SOCK_STREAM) {
        my $client = $socket->accept or next;
        syswrite $client, $name;
      } elsif (my $sender = recv $socket, my $ignored, 99, 0) {
        send $socket, $name, 0, $sender;
      }
    }
  }
}

sub ask {
  my ($seconds, $path) = @_;
  open(my $file, '<', $path) or die "$path: $!\n";
  my @lines = <$file>;
  close $file;
  # On a busy computer, a server may fall behind in the first round, when all sources connect at once.
  my @silent = try_all($seconds, @lines);
  print +(split ' ')[0], " nobody\n" for try_all($seconds, @silent);
}

# Prints the answers and refusals, and returns the lines whose targets have stayed silent.
sub try_all {
  my ($seconds, @lines) = @_;
  my %line_of;
  for my $line (@lines) {
    if (my $pid = fork // die "fork: $!\n") {
      $line_of{$pid} = $line;
      select undef, undef, undef, 0.01;
      next;
    }
    my ($label, $target) = split ' ', $line;
    alarm $seconds;
    syswrite STDOUT, "$label " . (answer_of($target) || 'nobody') . "\n";
    kill 'KILL', $$;
  }
  return map { waitpid $_, 0; $? == $ALARM ? $line_of{$_} : () } keys %line_of;
}

sub answer_of {
  my ($target) = @_;
  my $socket = open_socket('Peer', $target) or return;
  while (1) {
    syswrite $socket, '?' if $target =~ /^udp/;
    last if IO::Select->new($socket)->can_read(1);
  }
  sysread $socket, my $answer, 99;
  return $answer;
}
