using Paxi.Node.Common;

namespace Paxi.Node.Cli;

/// <summary>Reads the options of <c>set</c> with which scripts for <c>sh</c> begin.</summary>
internal static class ShellOptions
{
    public static bool AreSetBy(IReadOnlyList<string> words) =>
        words is ["set", ['-' or '+', >= 'a' and <= 'z', ..], ..];

    /// <summary>
    /// Whether a script stops at a failure after this <c>set</c>. The options <c>-u</c> and <c>-o pipefail</c> change
    /// nothing, because a script has no variables or pipes.
    /// </summary>
    /// <exception cref="UsageException">Another option is given.</exception>
    public static bool StopsAtFailure(IReadOnlyList<string> words, bool before)
    {
        var stops = before;
        var rest = new Queue<string>(words.Skip(1));
        while (rest.TryDequeue(out var word))
        {
            if (word is not ['-' or '+', _, ..])
            {
                throw Unsupported(words);
            }

            foreach (var letter in word[1..])
            {
                var option = letter == 'o' && rest.TryDequeue(out var name) ? name : letter.ToString();
                stops = option switch
                {
                    "e" or "errexit" => word[0] == '-',
                    "u" or "nounset" or "pipefail" => stops,
                    _ => throw Unsupported(words),
                };
            }
        }

        return stops;
    }

    private static UsageException Unsupported(IReadOnlyList<string> words) =>
        new($"'{string.Join(' ', words)}' is not supported; use set -e or set +e");
}
