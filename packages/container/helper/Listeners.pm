# Activation sources: sockets and FIFOs (systemd.socket(5)), and file changes (systemd.path(5)). The helper holds them
# across restarts of the daemon and of the services. They stay in blocking mode, as services expect (systemd.exec(5),
# NonBlocking=), since the helper does not consume their input.
package Listeners;
use strict;
use warnings;
use Socket qw(
  AF_INET AF_INET6 AF_UNIX SOL_SOCKET SO_PEERCRED inet_ntop sockaddr_family unpack_sockaddr_in unpack_sockaddr_in6
);
use Changes;
use Conversation;
use Endpoints;
use System;
use Watch;
use parent 'Exporter';

our @EXPORT = qw(
  accept_connection drop_connections arm_listener close_all_listeners close_listener listener_handle make_listener
);

my %listener;
my %options;                        # options to apply to each listener's connections
my %watched;                        # path watches; see Changes.pm
my %is_connection;

# Reuses a listener of an earlier daemon. Replies with its port and the rejected options.
sub make_listener {
  my ($request, $key, @settings) = @_;
  my $spec = settings_of(@settings);
  my @refused;
  if (!$listener{$key}) {
    (my $made, @refused) = eval { $spec->{type} =~ /^(?:changes|writes)$/ ? watch($key, $spec) : open_endpoint($spec) };
    if (!$made) {
      chomp(my $reason = $@);
      failed($request, 'resources', $reason);
      return;
    }
    $listener{$key} = $made;
    $options{$key} = $spec->{option} // [];
  }
  ok($request, bound_port($listener{$key}, $spec->{family}), @refused);
}

sub watch {
  my ($key, $spec) = @_;
  $watched{$key} = watch_path(@$spec{qw(host type)});
  return $watched{$key}{handle};
}

sub settings_of {
  my %spec;
  while (my ($key, $value) = splice @_, 0, 2) {
    if ($key eq 'option') { push @{ $spec{option} }, $value } else { $spec{$key} = $value }
  }
  return \%spec;
}

sub bound_port {
  my ($handle, $family) = @_;
  return 0 unless $family =~ /^inet/;
  my $name = getsockname $handle;
  return ($family eq 'inet' ? unpack_sockaddr_in($name) : unpack_sockaddr_in6($name))[0];
}

# Reports once when the listener is readable. FLUSH drops pending input first.
sub arm_listener {
  my ($request, $key, $flush) = @_;
  my $handle = $listener{$key};
  if (!$handle) { failed($request, 'not-found', "no listener $key"); return }
  flush_endpoint($handle) if $flush;
  ok($request);
  my $fd = fileno $handle;
  my $tell = sub { remove_watch($fd); send_frame('incoming', $key) };
  my $path = $watched{$key};
  if ($path && $path->{changed}) { $tell->() }
  else { add_watch($fd, $path ? sub { $tell->() if has_changed($path) } : $tell, 0) }
}

# Accepts a pending connection under a new key. Replies with the peer's and the local address, or for a unix socket
# the peer's pid and uid. Replies with no values if the connection is gone.
sub accept_connection {
  my ($request, $key, $as) = @_;
  my $handle = $listener{$key};
  if (!$handle) { failed($request, 'not-found', "no listener $key"); return }
  nonblock($handle);
  my @ends;
  if (accept my $connection, $handle) {
    # This dies for a connection that was reset while pending, since it has no peer.
    if (@ends = eval { ends_of($connection) }) {
      set_connection_options($connection, @{ $options{$key} });
      $listener{$as} = $connection;
      $is_connection{$as} = 1;
    }
  }
  ok($request, @ends);
}

# Closes connections not yet passed to a process. Without their daemon, they would never be served.
sub drop_connections {
  delete @listener{ keys %is_connection };
  %is_connection = ();
}

sub ends_of {
  my ($connection) = @_;
  my $domain = sockaddr_family(getsockname $connection);
  if ($domain == AF_UNIX) {
    my ($pid, $uid) = unpack 'l2', getsockopt($connection, SOL_SOCKET, SO_PEERCRED) // pack 'l2', 0, -1;
    return ('unix', $pid, $uid);
  }
  return ('vsock', map { (unpack 'S S L L', $_)[3, 2] } getpeername $connection, getsockname $connection)
    if $domain == AF_VSOCK;
  my @ends = map { $domain == AF_INET ? unpack_sockaddr_in($_) : (unpack_sockaddr_in6($_))[0, 1] }
    getpeername $connection, getsockname $connection;
  my ($port, $host, $own_port, $own_host) = @ends;
  return ($domain == AF_INET ? 'inet' : 'inet6', map { (inet_ntop($domain, $_->[0]), $_->[1]) }
    [$host, $port], [$own_host, $own_port]);
}

sub close_listener {
  my ($request, $key) = @_;
  delete $_->{$key} for \%is_connection, \%options, \%watched;
  if (my $handle = delete $listener{$key}) {
    remove_watch(fileno $handle);
    close $handle;
  }
  ok($request);
}

sub close_all_listeners { close_listener('-', $_) for keys %listener }

sub listener_handle { return $listener{ $_[0] } }

1;
