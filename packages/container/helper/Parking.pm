# Buffers the output and notifications of a sandbox while no daemon listens to it. Such a sandbox is "parked".
package Parking;
use strict;
use warnings;
use Conversation;
use parent 'Exporter';

our @EXPORT = qw(announce drop_old_output park put_back unpark);

use constant {
  OWN_BYTES    => 256 << 10,   # output that each sandbox can buffer in any case
  SHARED_BYTES => 64 << 20,    # further output of all sandboxes together; then writers block
  FRAME_BYTES  => 512,         # the memory that a buffered message takes apart from its data
  JOINED_BYTES => 64 << 10,    # consecutive output of one stream is joined up to this size
  NOTIFY_MAX   => 256,         # notifications buffered per sandbox
};

my $lent = 0;    # the part of SHARED_BYTES that parked sandboxes have borrowed

sub park {
  my ($box) = @_;
  return if $box->{parked};
  $box->{parked} = 1;
  $box->{credit} = OWN_BYTES;
}

# Ends the buffering. Returns the buffered messages, after a notice if output was dropped.
sub unpark {
  my ($box) = @_;
  my @frames = splice @{ $box->{held} };
  if (my $lines = delete $box->{dropped_lines}) {
    my $notice = "flotilla: $lines lines are missing here: they did not fit the buffer while no daemon ran.\n";
    unshift @frames, ['output', $box->{id}, 0, 2, $notice];
  }
  $lent -= delete $box->{borrowed} // 0;
  delete @$box{qw(parked held_notify)};
  return @frames;
}

# Sends a sandbox's message, or buffers it. Returns the notification that was dropped to make room, if any.
sub announce {
  my ($box, @frame) = @_;
  if (!$box->{parked}) { send_frame(@frame); return undef }
  if ($frame[0] eq 'output') { hold_output($box, @frame); return undef }
  push @{ $box->{held} }, \@frame;
  return undef unless ++$box->{held_notify} > NOTIFY_MAX;
  my ($oldest) = grep { $box->{held}[$_][0] eq 'notify' } 0 .. $#{ $box->{held} };
  $box->{held_notify}--;
  return splice @{ $box->{held} }, $oldest, 1;
}

sub hold_output {
  my ($box, @frame) = @_;
  my (undef, undef, $pid, $stream, $data) = @frame;
  my $last = $box->{held}[-1];
  my $continues = $last && $last->[0] eq 'output' && $last->[2] == $pid && $last->[3] == $stream;
  if ($continues && length $last->[4] < JOINED_BYTES) {
    $last->[4] .= $data;
  } else {
    push @{ $box->{held} }, \@frame;
    $box->{credit} -= FRAME_BYTES;
  }
  borrow($box) if $box->{credit} <= 0;
}

# A sandbox borrows no more than it leaves to the others.
sub borrow {
  my ($box) = @_;
  return if ($box->{borrowed} // 0) >= SHARED_BYTES - $lent;
  $_ += OWN_BYTES for $box->{credit}, $box->{borrowed}, $lent;
}

# Takes back output that the leaving daemon has not used, such as the start of a line.
sub put_back {
  my ($box, $pid, $stream, $data) = @_;
  unshift @{ $box->{held} }, ['output', $box->{id}, $pid, $stream, $data];
}

# A survivor may wait for days, and must not block on its output meanwhile.
sub drop_old_output {
  my ($box) = @_;
  my $held = $box->{held};
  for (my $at = 0; $box->{credit} <= 0 && $at < @$held;) {
    if ($held->[$at][0] ne 'output') { $at++; next }
    my $data = (splice @$held, $at, 1)->[4];
    $box->{credit} += FRAME_BYTES + length $data;
    $box->{dropped_lines} += $data =~ tr/\n//;
  }
}

1;
