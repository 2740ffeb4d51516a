namespace Paxi.Node.Export;

/// <summary>A file or pipe with an export, which is read twice: to check it, and to write its keys.</summary>
internal sealed class ExportSource(FileStream file) : IDisposable
{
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
        return Check(file, Needs.Add);
    }

    /// <summary>A lease starts to expire when it is granted, so the keys with a lease come last.</summary>
    public IEnumerable<ExportedKey> Entries() => Needs.Leases == 0
        ? Read()
        : Read().Where(static entry => !entry.IsLeased).Concat(Read().Where(static entry => entry.IsLeased));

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
