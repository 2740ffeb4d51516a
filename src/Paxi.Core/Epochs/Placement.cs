using System.Collections.Immutable;
using System.Globalization;
using System.Security.Cryptography;
using Paxi.Actors.Quorums;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Epochs;

/// <summary>
/// Which zones vote on which keys. The rule with the longest matching prefix applies, and the key's quorums in both
/// phases are the flexible grid over the voters in that rule's zones. Immutable and compared by content.
/// </summary>
internal sealed record Placement
{
    /// <summary>The most rules, in addition to the default rule.</summary>
    public const int MaxRules = 64;

    /// <exception cref="ArgumentException">The rules are invalid. The message is one line for the user.</exception>
    public Placement(int zoneFaults, int? nodeFaults, IEnumerable<PlacementRule> rules)
        : this(new PlacementRule("", [], zoneFaults), nodeFaults, rules)
    {
    }

    private Placement(PlacementRule @default, int? nodeFaults, IEnumerable<PlacementRule> rules)
    {
        (Default, NodeFaults) = (@default, nodeFaults);
        Rules = [.. rules.OrderBy(static rule => rule.Prefix, StringComparer.Ordinal)];
        if (FindProblem() is { } problem)
        {
            throw new ArgumentException(problem);
        }
    }

    /// <summary>The rule of the keys that match no prefix. All zones vote on them.</summary>
    public PlacementRule Default { get; }

    /// <summary>How many zones may fail under the default rule (fz).</summary>
    public int ZoneFaults => Default.ZoneFaults;

    /// <summary>fn: how many replicas of each zone may fail, under every rule. Null means a minority.</summary>
    public int? NodeFaults { get; }

    /// <summary>The rules with a prefix, sorted by it.</summary>
    public ImmutableArray<PlacementRule> Rules { get; }

    /// <summary>The rule with the longest prefix of the key.</summary>
    public PlacementRule RuleOf(string key) =>
        Rules.LastOrDefault(rule => key.StartsWith(rule.Prefix, StringComparison.Ordinal)) ?? Default;

    /// <summary>
    /// The quorums of a rule, over only those voters that are in its zones. A zone without voters is ignored, because
    /// the only voter of a zone is removed for a moment when it is replaced.
    /// </summary>
    /// <exception cref="QuorumException">These voters cannot satisfy the rule.</exception>
    public QuorumSystem QuorumsOf(PlacementRule rule, ImmutableArray<ReplicaId> voters)
    {
        ArgumentNullException.ThrowIfNull(rule);
        ReplicaId[] members = [.. voters.Where(voter => rule.Includes(voter.Zone))];
        var zones = members.DistinctBy(static member => member.Zone).Count();
        var zoneFaults = rule.ZoneFaultsAmong(members);
        return zones > zoneFaults
            ? QuorumSystem.FlexibleGrid(members, zoneFaults, NodeFaults)
            : throw new QuorumException($"{rule} needs voters in at least {zoneFaults + 1L} of its zones, "
                + $"and would have them in {zones}; change the rule first, or add a zone");
    }

    public bool Equals(Placement? other) => other is not null
        && Default == other.Default && NodeFaults == other.NodeFaults && Rules.SequenceEqual(other.Rules);

    public override int GetHashCode() => HashCode.Combine(ZoneFaults, NodeFaults, Rules.Length);

    /// <summary>A short summary with a hash of the rules, which becomes part of an epoch's fingerprint.</summary>
    public override string ToString()
    {
        var writer = new WireWriter();
        Write(writer);
        var hash = Convert.ToHexStringLower(SHA256.HashData(writer.WrittenSpan), 0, 4);
        var rules = Rules.Length == 1 ? "rule" : "rules";
        return string.Create(
            CultureInfo.InvariantCulture, $"placement {hash} (fz = {Default.ZoneFaultsText}, {Rules.Length} {rules})");
    }

    /// <param name="zoneFaults">The fz of the default rule; null for <c>auto</c>.</param>
    /// <inheritdoc cref="Placement(int, int?, IEnumerable{PlacementRule})" path="/exception"/>
    internal static Placement Of(int? zoneFaults, int? nodeFaults, IEnumerable<PlacementRule> rules) =>
        new(PlacementRule.Of("", [], zoneFaults), nodeFaults, rules);

    /// <summary>Keeps the default rule, and replaces the others.</summary>
    internal Placement WithRules(IEnumerable<PlacementRule> rules) => new(Default, NodeFaults, rules);

    /// <summary>Checks a placement that is about to be introduced. Every zone that it names must exist.</summary>
    /// <exception cref="QuorumException">These voters cannot satisfy a rule.</exception>
    internal void Check(ImmutableArray<ReplicaId> voters)
    {
        ushort[] zones = [.. voters.Select(static voter => voter.Zone).Distinct().Order()];
        foreach (var rule in Rules.Add(Default))
        {
            if (rule.Zones.Except(zones).ToArray() is [var unknown, ..])
            {
                throw new QuorumException(
                    $"{rule} names zone {unknown}, which has no voters; the zones are {string.Join(", ", zones)}");
            }

            _ = QuorumsOf(rule, voters);
        }
    }

    internal void Write(WireWriter writer)
    {
        Default.WriteZoneFaults(writer);
        writer.VarInt((NodeFaults + 1L) ?? 0);
        writer.VarInt(Rules.Length);
        foreach (var rule in Rules)
        {
            rule.Write(writer);
        }
    }

    /// <exception cref="WireFormatException">The bytes are not a valid placement.</exception>
    internal static Placement Read(ref WireReader reader)
    {
        try
        {
            var zoneFaults = PlacementRule.ReadZoneFaults(ref reader);
            var nodeFaults = checked((int)(reader.VarInt() - 1));
            var rules = new PlacementRule[reader.Count(3)];
            for (var index = 0; index < rules.Length; index++)
            {
                rules[index] = PlacementRule.Read(ref reader);
            }

            return Of(zoneFaults, nodeFaults < 0 ? null : nodeFaults, rules);
        }
        catch (Exception fault) when (fault is ArgumentException or OverflowException)
        {
            throw new WireFormatException(fault.Message);
        }
    }

    private string? FindProblem() =>
        NodeFaults < 0 ? "fn cannot be negative"
        : Rules.Length > MaxRules ? $"there are {Rules.Length} rules, and at most {MaxRules} are allowed"
        : Rules is [{ Prefix: "" }, ..] ? "a rule has an empty prefix; use grid.fz for the keys without a rule"
        : Rules.GroupBy(static rule => rule.Prefix).FirstOrDefault(static same => same.Count() > 1) is { } twice
            ? $"the prefix \"{twice.Key}\" has more than one rule; keep one of them"
        : null;
}
