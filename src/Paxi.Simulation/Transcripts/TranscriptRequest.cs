using System.Text;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;

namespace Paxi.TestKit.Transcripts;

/// <summary>
/// A client request in a transcript: <c>put k v</c>, <c>get k</c>, <c>delete k</c>, <c>cas k expected|absent new</c>,
/// or a transaction such as <c>transact put x 1 ; get y</c>. <c>via=1.2,1.3</c> lists the replicas to try in order, and
/// <c>mode=quorum</c> sets the read mode. <c>get k context=NAME</c> reads the siblings (concurrent versions) and saves
/// their context under that name. A put or delete with that context replaces them.
/// </summary>
internal sealed record TranscriptRequest(string Text, Command Command, string? Via)
{
    public const string CommandNames = "put, get, delete, cas, transact";

    private const string Usage =
        "write 'put KEY VALUE', 'get KEY', 'delete KEY', 'cas KEY EXPECTED|absent NEW' or 'transact ONE ; ANOTHER'";

    /// <summary>The name of the context to save or to use; null for a plain request.</summary>
    public string? Context { get; init; }

    /// <summary>Whether a command of that name is a request.</summary>
    public static bool IsCommandName(string word) => CommandNames.Split(", ").Contains(word);

    /// <exception cref="ArgumentException">The request is malformed.</exception>
    public static TranscriptRequest Parse(string[] words)
    {
        var plain = words.Where(word => !word.Contains('=', StringComparison.Ordinal)).ToArray();
        string? via = null, context = null;
        ReadMode? mode = null;
        foreach (var word in words.Except(plain))
        {
            var (name, value) = (word[..word.IndexOf('=', StringComparison.Ordinal)],
                word[(word.IndexOf('=', StringComparison.Ordinal) + 1)..]);
            switch (name)
            {
                case "via":
                    via = value;
                    break;
                case "context":
                    context = value;
                    break;
                case "mode" when Enum.TryParse<ReadMode>(value, ignoreCase: true, out var parsed):
                    mode = parsed;
                    break;
                default:
                    throw new ArgumentException(
                        $"'{word}' is neither via=ZONE.NODE nor "
                        + $"mode={string.Join('|', Enum.GetNames<ReadMode>()).ToLowerInvariant()}");
            }
        }

        Command command = plain[0] == "transact" ? new Transact(Parts(plain)) : One(plain);
        command = mode is null ? command : command with { Mode = mode };
        return new TranscriptRequest(string.Join(' ', plain), command, via) { Context = context };
    }

    /// <summary>Builds the command to send.</summary>
    /// <param name="contexts">The contexts that earlier reads have saved, by name.</param>
    /// <exception cref="ArgumentException">The context is unknown, or the command does not take one.</exception>
    public Command With(IReadOnlyDictionary<string, string> contexts) => Context is null ? Command : Command switch
    {
        Get get => new GetSiblings(get.Key) { Mode = get.Mode },
        Set set when contexts.TryGetValue(Context, out var read) => new SetAfter(set.Key, set.Value, read),
        Delete delete when contexts.TryGetValue(Context, out var read) => new DeleteAfter(delete.Key, read),
        _ => throw new ArgumentException(
            $"context={Context} must be used by a get first, and then only by a put or a delete"),
    };

    /// <summary>Formats the reply for the transcript.</summary>
    public string Describe(Reply reply) => reply.Outcome switch
    {
        Outcome.Done when Command is Transact transaction =>
            string.Join(" ; ", transaction.Commands.Zip(reply.Parts!, static (part, answer) => Done(part, answer))),
        Outcome.Done => Done(Command, reply),
        _ => $"{reply.Outcome.ToString().ToLowerInvariant()}: {reply.Error}",
    };

    private static List<KeyCommand> Parts(string[] words)
    {
        var parts = new List<KeyCommand>();
        var rest = words.AsSpan(1);
        while (true)
        {
            var end = rest.IndexOf(";");
            parts.Add(One((end < 0 ? rest : rest[..end]).ToArray()));
            if (end < 0)
            {
                return parts;
            }

            rest = rest[(end + 1)..];
        }
    }

    private static KeyCommand One(string[] words) => (words.FirstOrDefault(), words.Length) switch
    {
        ("put", 3) => new Set(words[1], Bytes(words[2])),
        ("get", 2) => new Get(words[1]),
        ("delete", 2) => new Delete(words[1]),
        ("cas", 4) => new CompareAndSet(words[1], words[2] == "absent" ? null : Bytes(words[2]), Bytes(words[3])),
        _ => throw new ArgumentException(Usage),
    };

    private static byte[] Bytes(string text) => Encoding.UTF8.GetBytes(text);

    private static string Done(Command command, Reply reply) => command switch
    {
        Get when reply.Siblings is { Values.Count: > 0 } siblings => string.Join(" and ", siblings.Values.Select(Show)),
        Get => Show(reply.Value),
        CompareAndSet => $"{(reply.Swapped ? "swapped" : "not swapped")}, was {Show(reply.Value)}",
        _ when !reply.IsValueKnown => "done",
        _ => $"done, was {Show(reply.Value)}",
    };

    private static string Show(ReadOnlyMemory<byte>? value) =>
        value is { } bytes ? $"\"{Encoding.UTF8.GetString(bytes.Span)}\"" : "absent";
}
