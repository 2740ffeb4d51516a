using System.Diagnostics;
using Akka.Actor;
using Paxi.Actors.Security;

namespace Paxi.Actors.Remoting;

/// <summary>
/// Finds out whether the replica at the other end of one connection has users, and whether the two may work together.
/// Akka's transport does not say so in its handshake. Such a peer is asked on a second connection, with a token that
/// belongs to no user, which a replica denies if and only if it has users. Thread-safe.
/// </summary>
/// <param name="hasCredentials">Whether this replica has a token or a certificate.</param>
/// <param name="probe">Sends the peer a handshake with that token; returns null without an answer.</param>
internal sealed class PeerAccessCheck(
    AccessControl own, Address remote, bool hasCredentials, PeerWarnings warnings,
    Func<CancellationToken, Task<HandshakeAnswer?>> probe)
{
    /// <summary>
    /// The assumed age of a probed peer's users. Open replicas that start together must not take each other for the
    /// rest of a rolling restart.
    /// </summary>
    private const ulong AssumedAgeMilliseconds = 30_000;

    private static readonly TimeSpan ProbeTimeout = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan ProbeInterval = TimeSpan.FromSeconds(1);

    private readonly string _name = PeerInfo.NameOf(remote);
    private readonly string _place = Refused.Line(FormattableString.Invariant($"{remote.Host}:{remote.Port}"));
    private readonly Lock _lock = new();
    private Func<bool> _isClosed = null!;
    private Action _changed = null!;
    private AkkaHandshake? _handshake;
    private Finding _finding;
    private bool _isAnnounced;
    private long? _protectedSince;

    private enum Finding
    {
        None,
        Probing,
        Unanswered,
        Open,
        Protected,
    }

    /// <summary>Whether an earlier connection has shown that the peer's process is a replica.</summary>
    public bool IsKnownReplica
    {
        get
        {
            lock (_lock)
            {
                return FindRecord() is not null;
            }
        }
    }

    /// <param name="changed">Called after each probe, without a lock.</param>
    public void Attach(Func<bool> isClosed, Action changed) => (_isClosed, _changed) = (isClosed, changed);

    public void Hear(AkkaHandshake? handshake, PeerInfo? info)
    {
        lock (_lock)
        {
            _handshake ??= handshake;
            _isAnnounced |= info?.AccessAge is not null;
            _protectedSince ??= ClusterProtection.StartOf(info?.AccessAge ?? 0);
        }
    }

    /// <summary>Whether Paxi's messages may pass. Call it only if the peer is a replica of this cluster.</summary>
    public bool Allows()
    {
        lock (_lock)
        {
            if (_finding == Finding.None)
            {
                Begin();
            }

            return own.IsOn ? AllowsWithUsers() : AllowsWithoutUsers();
        }
    }

    private bool AllowsWithUsers()
    {
        var isAllowed = _finding == Finding.Protected || own.Replicas.AllowsOpen(_name);
        if (_finding == Finding.Open)
        {
            warnings.Warn($"the replica at {_place} has no users{(isAllowed ? "" : ", so its messages are ignored")}. "
                + "Restart it with the cluster's section paxi.access, on Paxi's transport");
        }
        else if (_finding == Finding.Unanswered && !isAllowed)
        {
            warnings.Warn($"the replica at {_place} is ignored until it shows that it has users. Check that this "
                + "replica can connect to that address");
        }

        return isAllowed;
    }

    private bool AllowsWithoutUsers()
    {
        if (_finding == Finding.Unanswered)
        {
            warnings.Warn($"this replica gives every caller full access, and cannot connect to {_place} to check "
                + "whether the cluster has users. Allow that connection");
        }

        if (_finding is Finding.Probing or Finding.Unanswered)
        {
            // An open cluster must keep working where connections can be opened in only one direction.
            return _finding == Finding.Unanswered;
        }

        var mayServe = own.Protection.Meet(_place, _protectedSince);
        if (mayServe && _finding == Finding.Protected)
        {
            warnings.Warn($"{_place} has enabled access control, but this replica still gives every caller full "
                + "access. Restart it with the same paxi.access");
        }

        return mayServe;
    }

    private ReplicaAdmission.Peer? FindRecord() =>
        own.Replicas.Find(_name) is { } known && known.Uid == _handshake?.Uid ? known : null;

    private void Begin()
    {
        // A peer with users has TLS, or its handshake has a token or a denial.
        if (_isAnnounced || !(own.IsOn || hasCredentials || _handshake is { Cookie.Length: > 0 }))
        {
            Record(hasUsers: _protectedSince is not null);
        }
        else if (FindRecord() is { } known)
        {
            Record(known.HasUsers);
        }
        else
        {
            _finding = Finding.Probing;
            _ = Task.Run(ProbeAsync);
        }
    }

    private void Record(bool hasUsers)
    {
        _finding = hasUsers ? Finding.Protected : Finding.Open;
        if (hasUsers)
        {
            _protectedSince ??= own.Replicas.Find(_name) is { WasOpen: true }
                ? Stopwatch.GetTimestamp()
                : ClusterProtection.StartOf(AssumedAgeMilliseconds);
        }

        own.Replicas.Record(_name, _handshake?.Uid ?? 0, hasUsers);
    }

    private async Task ProbeAsync()
    {
        while (!_isClosed() && !await TryProbeAsync().ConfigureAwait(false))
        {
            _changed();
            await Task.Delay(ProbeInterval).ConfigureAwait(false);
        }

        _changed();
    }

    private async Task<bool> TryProbeAsync()
    {
        using var timeout = new CancellationTokenSource(ProbeTimeout);
        var answer = await probe(timeout.Token).ConfigureAwait(false);
        lock (_lock)
        {
            // Another process may have the address by now. Akka's UIDs have 32 bits.
            if (answer is null || (int)answer.Uid != (int?)_handshake?.Uid)
            {
                _finding = Finding.Unanswered;
                return false;
            }

            Record(answer.IsDenied);
            return true;
        }
    }
}
