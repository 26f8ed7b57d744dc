# Prints "reached" once it can connect to an address.

use strict;
use warnings;
use Socket;

my ($seconds, $port, $address) = @ARGV;
$SIG{ALRM} = sub { exit };
alarm $seconds;

while (1) {
  socket(my $socket, PF_INET, SOCK_STREAM, 0) or die "$!\n";
  last if connect $socket, sockaddr_in($port, inet_aton($address));
  select undef, undef, undef, 0.2;
}
print "reached\n";
