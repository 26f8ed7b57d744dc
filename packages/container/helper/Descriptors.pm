# Descriptors that processes send with their notifications (sd_notify(3), "FDSTORE=1"). Each has a key. It is "loose"
# until the daemon either keeps it for later processes of the sandbox or closes it, which BARRIER=1 waits for. Kept
# descriptors outlive sandboxes and daemons.
package Descriptors;
use strict;
use warnings;
use Conversation;
use POSIX ();
use System;
use Watch;
use parent 'Exporter';

our @EXPORT = qw(
  close_descriptor close_loose hold_descriptors keep_descriptor kept_descriptors kept_handle close_hung_up
);

use constant {
  LOOSE_MAX      => 768,                        # per sandbox; systemd's limit for one message
  CLOSE_ON_EXEC  => 02000000,
  EPOLL_CTL_ADD  => 1,
  EPOLL_CTL_DEL  => 2,
  EPOLL_ONE_SHOT => 1 << 30,                    # errors and hang-ups are always reported
  # The structure is packed on x86-64 alone.
  EPOLL_EVENT    => (POSIX::uname())[4] eq 'x86_64' ? 'L Q' : 'L x4 Q',
  EVENT_BYTES    => (POSIX::uname())[4] eq 'x86_64' ? 12 : 16,
};

my %descriptor;    # by key: handle, owner (the sandbox's name) and, if kept, name, order, polled, hung_up
my $serial = 0;
my $epoll;

# Takes open descriptors by number and returns their keys. Those beyond the limit are closed.
sub hold_descriptors {
  my ($owner, @numbers) = @_;
  return unless @numbers;
  my $room = LOOSE_MAX - grep { $_->{owner} eq $owner && !defined $_->{name} } values %descriptor;
  my @keys;
  for my $number (@numbers) {
    if (@keys >= $room || !open(my $handle, '+<&=', $number)) { POSIX::close($number) }
    else {
      push @keys, 'sent ' . ++$serial;
      $descriptor{ $keys[-1] } = { handle => $handle, owner => $owner };
    }
  }
  return @keys;
}

# Keeps a descriptor under a name and replies 1. A duplicate is closed, with the reply 0. With POLL, it is dropped
# when its other end hangs up.
sub keep_descriptor {
  my ($request, $box, $key, $name, $poll) = @_;
  my $new = $descriptor{$key};
  if (!$new || $new->{owner} ne $box->{id}) { failed($request, 'not-found', "no descriptor $key"); return }
  my @kept = grep { defined $_->{name} && $_->{owner} eq $new->{owner} } values %descriptor;
  if (grep { is_same($_->{handle}, $new->{handle}) } @kept) {
    close_descriptor($key);
    ok($request, 0);
    return;
  }
  @$new{qw(name order)} = ($name, ++$serial);
  $new->{polled} = watch_hang_up($new->{handle}, $key) if $poll;
  ok($request, 1);
}

sub is_same {
  my ($one, $other) = map { fileno $_ } @_;
  my $file = 0;
  return syscall($SYS->{kcmp}, $$, $$, $file, $one, $other) == 0;
}

# Uses one epoll(7) descriptor for all, because select(2) cannot distinguish a hang-up from data. A descriptor that
# cannot be polled, such as a file, never hangs up.
sub watch_hang_up {
  my ($handle, $key) = @_;
  if (!defined $epoll) {
    $epoll = syscall $SYS->{epoll_create1}, CLOSE_ON_EXEC;
    add_watch($epoll, \&read_hang_ups, 0);
  }
  my ($number) = $key =~ /(\d+)$/;
  my $event = pack EPOLL_EVENT, EPOLL_ONE_SHOT, $number;
  return syscall($SYS->{epoll_ctl}, $epoll, EPOLL_CTL_ADD, fileno $handle, $event) == 0;
}

# Only reports hang-ups. The daemon closes the descriptor, because a start request that uses it may be in flight.
sub read_hang_ups {
  my ($most, $events) = (64, "\0" x (64 * EVENT_BYTES));
  my $count = syscall $SYS->{epoll_pwait}, $epoll, $events, $most, 0, 0, 8;
  for my $at (0 .. $count - 1) {
    my (undef, $number) = unpack EPOLL_EVENT, substr $events, $at * EVENT_BYTES, EVENT_BYTES;
    my $hung_up = $descriptor{"sent $number"} or next;
    $hung_up->{hung_up} = 1;
    send_frame('hung-up', "sent $number");
  }
}

# Closes the hung-up descriptors that no daemon has closed.
sub close_hung_up { close_descriptor($_) for grep { $descriptor{$_}{hung_up} } keys %descriptor }

sub close_descriptor {
  my ($key) = @_;
  my $gone = delete $descriptor{$key} or return;
  # Services may still have it open, and then epoll would keep reporting it.
  syscall $SYS->{epoll_ctl}, $epoll, EPOLL_CTL_DEL, fileno $gone->{handle}, 0 if $gone->{polled};
  close $gone->{handle};
}

# Closes a sandbox's loose descriptors, except those with the given keys.
sub close_loose {
  my ($owner, @keys) = @_;
  my %spared = map { $_ => 1 } @keys;
  for my $key (keys %descriptor) {
    my $one = $descriptor{$key};
    close_descriptor($key) if $one->{owner} eq $owner && !defined $one->{name} && !$spared{$key};
  }
}

sub kept_handle { my $one = $descriptor{ $_[0] }; return $one && $one->{handle} }

# Returns KEY OWNER NAME of each, oldest first.
sub kept_descriptors {
  my @kept = grep { defined $descriptor{$_}{name} } keys %descriptor;
  return map { [$_, @{ $descriptor{$_} }{qw(owner name)}] }
    sort { $descriptor{$a}{order} <=> $descriptor{$b}{order} } @kept;
}

1;
