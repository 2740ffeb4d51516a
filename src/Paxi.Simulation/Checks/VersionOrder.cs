using Paxi.TestKit.Histories;

namespace Paxi.TestKit.Checks;

/// <summary>
/// The order of a key's versions, inferred from the reads of clients that are guaranteed never to go back. Each value
/// is written once and so identifies a version.
/// </summary>
public sealed class VersionOrder
{
    private readonly Dictionary<(string Key, string Value), Dictionary<string, Operation>> _later = [];

    /// <summary>A client saw the one, and then this.</summary>
    /// <param name="read">Found the later one.</param>
    /// <returns>The read by which it is the earlier one; null when nothing speaks against it.</returns>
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
