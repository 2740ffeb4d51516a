using System.Globalization;
using Paxi.Actors;
using Paxi.Actors.Epochs;

namespace Paxi.Node.UnversionedApi;

/// <summary>
/// The body of <c>/members</c>, such as <c>epoch 3: 1.1, 1.2</c>. Commands and scripts parse it, so it is a
/// fixed format, which only this class writes and reads.
/// </summary>
internal static class MembersLine
{
    private const string Start = "epoch";
    private const string Separator = "and";

    public static string Format(Epoch epoch)
    {
        var (before, voters) = (string.Join(", ", epoch.Before), string.Join(", ", epoch.Voters));
        var members = epoch.IsJoint ? $"{before} {Separator} {voters} jointly" : voters;
        return string.Create(CultureInfo.InvariantCulture, $"{Start} {epoch.Number}: {members}");
    }

    /// <summary>Null if the text is not such a line.</summary>
    public static Epoch? Parse(string? text)
    {
        if (text?.Split([' ', ',', ':', ';', '\r', '\n'], StringSplitOptions.RemoveEmptyEntries)
                is not [Start, var digits, .. var words]
            || !long.TryParse(digits, CultureInfo.InvariantCulture, out var number) || number < 1)
        {
            return null;
        }

        var firstVoter = Array.IndexOf(words, Separator) + 1;
        return Ids(words[firstVoter..]) is [_, ..] voters
            ? new Epoch(number, [.. voters], [.. Ids(words[..firstVoter])])
            : null;
    }

    private static ReplicaId[] Ids(string[] words) =>
    [
        .. words.Select(static word => ReplicaId.TryParse(word, out var id) ? id : default)
            .Where(static id => id != default).Distinct(),
    ];
}
