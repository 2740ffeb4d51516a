using Paxi.Actors;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Decides which ranges this replica should hold. A zone requests its home prefix as soon as it creates a key there. It
/// requests any other prefix under which it keeps creating keys while no other zone does. Such a prefix ends with a
/// separator, and the shortest one is preferred. For example, the zone requests <c>ca/</c> for <c>ca/queue/17</c>, but
/// <c>jobs/ca/</c> for <c>jobs/ca/17</c> if other zones also create keys under <c>jobs/</c>.
/// <para>
/// One replica holds the ranges of its zone, and the others forward their new keys to it. If all voters are in one
/// zone, forwarding would save nothing, so each replica counts as a zone of its own.
/// </para>
/// </summary>
internal sealed class RangeDemand(RouterContext router)
{
    /// <summary>A zone must create keys in this many heartbeat intervals, so that a burst acquires no range.</summary>
    private const int RequiredIntervals = 8;

    /// <summary>The maximum number of prefixes that are counted. When it is reached, all counts are reset.</summary>
    private const int MaxPrefixes = 1024;

    /// <summary>How long a prefix counts as shared after another zone has created a key under it.</summary>
    private static readonly TimeSpan s_sharedFor = TimeSpan.FromSeconds(10);

    private readonly Dictionary<ObjectKey, Use> _uses = [];

    /// <summary>Records that the creator has run phase 1 for a new key, or has created it in a range.</summary>
    /// <returns>The prefix that this replica should hold now; null if there is none.</returns>
    public ObjectKey? OnCreated(ObjectKey key, ReplicaId creator)
    {
        var voters = router.VotersOf(key);
        if (!voters.IsNear(creator))
        {
            MarkShared(key, voters);
            return null;
        }

        if (voters.NearestHeir != router.Self || router.NearHolderOf(key) is not null)
        {
            return null;
        }

        return router.Options.Homes.HomeOf(key.Span) is { } home && home.Zone == router.Self.Zone
            ? new ObjectKey(key.Span[..Math.Max(home.Prefix.Length, voters.Group.PrefixBytes.Length)])
            : Count(key, voters);
    }

    private void MarkShared(ObjectKey key, KeyVoters voters)
    {
        foreach (var prefix in _uses.Count == 0 ? [] : PrefixesOf(key, voters))
        {
            if (!_uses.ContainsKey(prefix))
            {
                return;
            }

            _uses[prefix] = new Use(Intervals: 0, NextAt: default, SharedUntil: router.Now + s_sharedFor);
        }
    }

    /// <summary>Counts the key for its shortest prefix that is not shared.</summary>
    private ObjectKey? Count(ObjectKey key, KeyVoters voters)
    {
        if (_uses.Count >= MaxPrefixes)
        {
            _uses.Clear();
        }

        var now = router.Now;
        foreach (var prefix in PrefixesOf(key, voters))
        {
            var use = _uses.GetValueOrDefault(prefix);
            if (now < use.SharedUntil)
            {
                continue;
            }

            if (now >= use.NextAt)
            {
                use = use with { Intervals = use.Intervals + 1, NextAt = now + router.Options.HeartbeatInterval };
                _uses[prefix] = use;
            }

            return use.Intervals >= RequiredIntervals ? prefix : null;
        }

        return null;
    }

    /// <summary>The prefixes of the key that may become a range, the shortest first.</summary>
    private static IEnumerable<ObjectKey> PrefixesOf(ObjectKey key, KeyVoters voters)
    {
        var ruleLength = voters.Group.PrefixBytes.Length;
        var hasSeparator = false;
        var limit = Math.Min(key.Length, RangeBallot.MaxPrefixBytes);
        for (var length = Math.Max(2, ruleLength); length <= limit; length++)
        {
            var last = (char)key.Bytes[length - 1];
            if (char.IsAscii(last) && !char.IsAsciiLetterOrDigit(last))
            {
                hasSeparator = true;
                yield return new ObjectKey(key.Span[..length]);
            }
        }

        // The empty prefix is excluded, because every read of an absent key would then need a phase-1 quorum.
        if (!hasSeparator && ruleLength > 0)
        {
            yield return new ObjectKey(key.Span[..ruleLength]);
        }
    }

    /// <param name="Intervals">
    /// The number of heartbeat intervals in which this zone has created keys since another zone last created one.
    /// </param>
    /// <param name="NextAt">When the next such interval begins.</param>
    private readonly record struct Use(int Intervals, TimeSpan NextAt, TimeSpan SharedUntil);
}
