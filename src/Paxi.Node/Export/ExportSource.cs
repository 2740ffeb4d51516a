using System.Security.Cryptography;

namespace Paxi.Node.Export;

/// <summary>A file or pipe with an export, which is read twice: to check it, and to write its keys.</summary>
internal sealed class ExportSource(FileStream file) : IDisposable
{
    /// <summary>The position of each key's last line, if that line has a lease.</summary>
    private readonly Dictionary<string, int> _leasedLines = new(StringComparer.Ordinal);

    /// <summary>Complete after <see cref="Check()"/>.</summary>
    public ExportNeeds Needs { get; } = new();

    /// <summary>A pipe is copied to a temporary file.</summary>
    /// <param name="path"><c>-</c> for <paramref name="input"/>.</param>
    public static ExportSource Open(string path, Stream input)
    {
        var file = path == "-" ? null : File.OpenRead(path);
        if (file is { CanSeek: true })
        {
            return new ExportSource(file);
        }

        using (file)
        {
            return new ExportSource(TemporaryFile.CopyOf(file ?? input));
        }
    }

    /// <exception cref="InvalidDataException">The file is not a complete export.</exception>
    public ExportSummary Check()
    {
        file.Position = 0;
        var position = 0;
        return Check(file, entry =>
        {
            Needs.Add(entry);
            if (entry.IsLeased)
            {
                _leasedLines[entry.Key] = position;
            }
            else
            {
                _leasedLines.Remove(entry.Key);
            }

            position++;
        });
    }

    /// <summary>The SHA-256 of the file, in hexadecimal.</summary>
    public string Hash()
    {
        file.Position = 0;
        return Convert.ToHexStringLower(SHA256.HashData(file));
    }

    /// <summary>
    /// All keys but the <see cref="Waiters"/>. A lease starts to expire when it is granted, so the keys with a lease
    /// come last.
    /// </summary>
    public IEnumerable<ExportedKey> Entries() => Needs.Leases == 0
        ? Read()
        : Read().Where(static entry => !entry.IsLeased).Concat(Leased().Where(entry => !Needs.Locks.IsWaiter(entry)));

    /// <summary>The keys that must be written after the holders of their locks.</summary>
    public IEnumerable<ExportedKey> Waiters() => Needs.Locks.HasWaiters ? Leased().Where(Needs.Locks.IsWaiter) : [];

    /// <summary>These are written out of order, so a line is left out if a later one has the same key.</summary>
    private IEnumerable<ExportedKey> Leased() =>
        Read().Where((entry, position) => _leasedLines.GetValueOrDefault(entry.Key, -1) == position);

    private IEnumerable<ExportedKey> Read()
    {
        file.Position = 0;
        using var text = ExportText.Open(file);
        foreach (var entry in new ExportReader(text).Entries())
        {
            yield return entry;
        }
    }

    public void Dispose() => file.Dispose();

    public static ExportSummary Check(Stream stored, Action<ExportedKey>? inspect = null)
    {
        using var text = ExportText.Open(stored);
        return new ExportReader(text).Check(inspect);
    }
}
