using Akka.Actor;
using Paxi.Actors.Stamps;

namespace Paxi.Actors.Compatibility;

/// <summary>
/// Finds the address of a peer of a release up to 0.5.0, whose envelopes do not name their sender. Its stamps show that
/// its journal runs, but not where, so the candidates get the traffic in turn until the peer reports that it hears this
/// replica. Releases up to 0.4.0 do not report that either. They get their traffic where Akka.Cluster reaches them.
/// </summary>
internal sealed class AddressGuess
{
    /// <summary>The time since which the peer seems not to get its traffic.</summary>
    private TimeSpan? _unconfirmedSince;

    /// <summary>Returns the address to try after an envelope of the peer, or null to keep the current one.</summary>
    /// <param name="members">The reachable members of Akka.Cluster that have the peer's ID.</param>
    public Address? Next(
        Address? current, Address[] candidates, Address[] members, EnvelopeStamp? stamp, bool wasSilent,
        TimeSpan timeout,
        TimeSpan now)
    {
        var reports = stamp?.Has(StampFlags.ReportsContact) == true;
        var isConfirmed = reports ? stamp!.Has(StampFlags.Hears) : members.Contains(current);
        if (isConfirmed)
        {
            _unconfirmedSince = null;
        }
        else if (reports && wasSilent)
        {
            // The peer's silence does not count against the current address.
            _unconfirmedSince = now;
        }
        else
        {
            _unconfirmedSince ??= now;
        }

        return current is null || now >= _unconfirmedSince + timeout
            ? Array.Find(candidates, candidate => reports || members.Contains(candidate))
            : null;
    }

    public void Reset() => _unconfirmedSince = null;
}
