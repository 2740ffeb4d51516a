using Paxi.TestKit.Histories;

namespace Paxi.TestKit.Checks;

/// <summary>
/// The order of a key's versions, inferred from the reads of clients that are guaranteed never to go back. Each value
/// is written once and so identifies a version.
/// </summary>
internal sealed class VersionOrder
{
    private readonly Dictionary<(string Key, string Value), Dictionary<string, Operation>> _later = [];

    /// <summary>Records that a client saw one value, and afterwards read another.</summary>
    /// <param name="read">The read that returned the later value.</param>
    /// <returns>A read that implies the opposite order, or null if there is none.</returns>
    public Operation? Add(string earlier, Operation read)
    {
        var later = read.Result!;
        if (earlier == later)
        {
            return null;
        }

        if (FindWay(read.Key, later, earlier) is { } contrary)
        {
            return contrary;
        }

        if (!_later.TryGetValue((read.Key, earlier), out var known))
        {
            _later.Add((read.Key, earlier), known = []);
        }

        known.TryAdd(later, read);
        return null;
    }

    private Operation? FindWay(string key, string from, string to)
    {
        var (open, seen) = (new Queue<string>([from]), new HashSet<string>([from]));
        while (open.TryDequeue(out var value))
        {
            foreach (var (next, read) in _later.GetValueOrDefault((key, value)) ?? [])
            {
                if (next == to)
                {
                    return read;
                }

                if (seen.Add(next))
                {
                    open.Enqueue(next);
                }
            }
        }

        return null;
    }
}
