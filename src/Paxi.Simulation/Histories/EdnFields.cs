using System.Collections.Frozen;

namespace Paxi.TestKit.Histories;

/// <summary>
/// The fields that an entry of a Jepsen history may have. A test can add any field, and an unknown one may name the
/// register or make a write conditional, so it must not be ignored.
/// </summary>
internal static class EdnFields
{
    private static readonly string[] Understood = [":process", ":type", ":f", ":key", ":value", ":time"];

    /// <summary>These say where or how an operation ran, or why it failed, but not what it did.</summary>
    private static readonly string[] Remarks =
    [
        ":index", ":node", ":host", ":client", ":thread", ":latency", ":duration", ":final?", ":error", ":exception",
        ":message", ":msg", ":reason", ":debug", ":trace", ":trace-id", ":client-id", ":op-id", ":server", ":leader",
        ":start-time", ":end-time",
    ];

    /// <summary>A system may report these with a success. In an invocation, they may be a condition.</summary>
    private static readonly string[] Reports =
        [":version", ":revision", ":term", ":position", ":timestamp", ":raw-value"];

    private static readonly FrozenSet<string> OfInvocations =
        Understood.Concat(Remarks).ToFrozenSet(StringComparer.Ordinal);

    private static readonly FrozenSet<string> OfCompletions =
        OfInvocations.Concat(Reports).ToFrozenSet(StringComparer.Ordinal);

    /// <summary>What is wrong with the fields of an entry, in one line; null when nothing is.</summary>
    public static string? Fault(EdnMap entry)
    {
        var type = entry[":type"];
        var known = type is EdnAtom { Text: ":invoke" } ? OfInvocations : OfCompletions;
        for (var index = 0; index < entry.Items.Count; index += 2)
        {
            var field = entry.Items[index];
            if (field is not EdnAtom name || !known.Contains(name.Text))
            {
                // The operation had no effect or an unknown one, and has no result, whatever the field explains.
                if (type is EdnAtom { Text: ":fail" or ":info" })
                {
                    continue;
                }

                return $"the field {field.Excerpt()} is unknown, and may change the meaning of the operation; "
                    + "rename it to :key if it names the register, or else remove it";
            }

            for (var earlier = 0; earlier < index; earlier += 2)
            {
                if (entry.Items[earlier] == field)
                {
                    return $"the field {name} appears twice";
                }
            }
        }

        return null;
    }
}
