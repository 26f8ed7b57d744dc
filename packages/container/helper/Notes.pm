# Handover state that a daemon stores for its successor, by key. It is kept in memory, so it ends with the helper, as
# do the processes that it describes.
package Notes;
use strict;
use warnings;
use parent 'Exporter';

our @EXPORT = qw(has_note notes take_note);

use constant BYTES_MAX => 64 << 20;    # total size of the values; further ones are not stored

my (%note, $bytes);

# An empty value forgets the note.
sub take_note {
  my ($key, $value) = @_;
  my $old = delete $note{$key};
  $bytes = ($bytes // 0) - length($old // '');
  return if $value eq '' || $bytes + length $value > BYTES_MAX;
  $note{$key} = $value;
  $bytes += length $value;
}

sub has_note { return exists $note{ $_[0] } }

sub notes { return map { [$_, $note{$_}] } sort keys %note }

1;
