using Paxi.Actors.Epochs;
using Paxi.Node.Diagnosis;

namespace Paxi.Node.Cli;

/// <summary>The keys with a prefix get another rule. Either rule may belong to a shorter prefix.</summary>
internal sealed record PrefixChange(string Prefix, PlacementRule Old, PlacementRule New)
{
    /// <summary>Whether their writes survive the loss of fewer zones afterwards.</summary>
    public bool Weakens => New.ZoneFaults < Old.ZoneFaults;

    public string Keys => QuorumCheck.NameOf(Prefix);

    public static PrefixChange[] Between(Placement old, Placement @new) =>
    [
        .. old.Rules.Concat(@new.Rules).Select(static rule => rule.Prefix).Distinct().Order(StringComparer.Ordinal)
            .Append("").Select(prefix => new PrefixChange(prefix, old.RuleOf(prefix), @new.RuleOf(prefix)))
            .Where(static change => change.Old != change.New),
    ];

    public override string ToString() => $"{Keys}: {Old.Terms} -> {New.Terms}"
        + (Old.Prefix != Prefix ? " (rule added)" : New.Prefix != Prefix ? " (rule removed)" : "");
}
