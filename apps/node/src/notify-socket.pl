# Opens the socket, passes it to the parent with its inode number, and waits until the parent disconnects.

use strict;
use warnings;
use Socket;
my ($sendmsg, $path, $seconds) = @ARGV;
alarm $seconds;
$path =~ s/^@/\0/;
socket(my $manager, AF_UNIX, SOCK_DGRAM, 0) or die "socket: $!\n";
connect($manager, pack_sockaddr_un($path)) or die "$path: $!\n";
my $text = '{"inode":' . (stat $manager)[1] . "}\n";
my $vector = pack 'PQ', $text, length $text;
my $rights = pack 'Q l l l x4', 20, SOL_SOCKET, 1, fileno $manager;
my $message = pack 'Q2 P Q P Q Q', 0, 0, $vector, 1, $rights, length $rights, 0;
syscall(0 + $sendmsg, 0 + $ENV{NODE_CHANNEL_FD}, $message, 0) >= 0 or die "sendmsg: $!\n";
open my $parent, '<&=', $ENV{NODE_CHANNEL_FD} or die "open: $!\n";
sysread $parent, my $end, 1;
