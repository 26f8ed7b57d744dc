# A sandbox's private network and IPC namespaces (systemd.exec(5), "PrivateNetwork=" and "PrivateIPC="). They are
# created for the first process that needs them and kept for later ones. Sandboxes of one group share them.
package Namespaces;
use strict;
use warnings;
use POSIX ();
use Scalar::Util qw(weaken);
use Socket qw(AF_INET SOCK_DGRAM);
use System;
use parent 'Exporter';

our @EXPORT = qw(%NAMESPACE own_namespaces share_namespaces);

# Their flags in unshare(2) and setns(2).
our %NAMESPACE = (network => 0x40000000, ipc => 0x08000000, uts => 0x04000000, mounts => 0x20000);

my %file = (network => 'net', ipc => 'ipc');

my %group;    # each group's shared namespaces, freed with its last sandbox

sub share_namespaces {
  my ($box, $name) = @_;
  delete @group{ grep { !$group{$_} } keys %group };
  $box->{namespaces} = $group{$name} // {};
  weaken($group{$name} = $box->{namespaces}) if $name ne '';
}

# Returns "KIND PATH" of each namespace, for a child to join. Dies if one cannot be created.
sub own_namespaces {
  my ($box, @kinds) = @_;
  return map { "$_ /proc/$$/fd/" . fileno($box->{namespaces}{$_} //= make_namespace($_)) } @kinds;
}

# The helper itself enters the new namespace briefly. That takes half a millisecond, less than a fork.
sub make_namespace {
  my ($kind) = @_;
  my $path = "/proc/self/ns/$file{$kind}";
  open(my $home, '<', $path) or die "$path: $!\n";
  syscall($SYS->{unshare}, $NAMESPACE{$kind}) == 0 or die "unshare: $!\n";
  raise_loopback() if $kind eq 'network';
  my $is_open = open(my $made, '<', $path);
  my $reason = "$path: $!\n";
  # Exit on failure, because later processes would start in the wrong namespace.
  syscall($SYS->{setns}, fileno $home, $NAMESPACE{$kind}) == 0 or POSIX::_exit(1);
  return $is_open ? $made : die $reason;
}

# A new network namespace has only a loopback device, which is down.
sub raise_loopback {
  socket(my $socket, AF_INET, SOCK_DGRAM, 0) or return;
  my ($set_flags, $up) = (0x8914, 0x41);
  my $request = pack 'a16 s x22', 'lo', $up;
  ioctl $socket, $set_flags, $request;
}

1;
