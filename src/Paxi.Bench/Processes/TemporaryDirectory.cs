using Paxi.Node.Common;

namespace Paxi.Bench.Processes;

/// <summary>A directory that is removed on disposal, or when this process exits for any reason.</summary>
internal sealed class TemporaryDirectory : IDisposable
{
    /// <param name="parent">Null for the system's temporary directory.</param>
    /// <exception cref="UsageException">The directory cannot be created.</exception>
    public TemporaryDirectory(string? parent)
    {
        var place = System.IO.Path.GetFullPath(parent ?? System.IO.Path.GetTempPath());
        try
        {
            Directory.CreateDirectory(place);
            Path = Directory.CreateDirectory(System.IO.Path.Combine(place, $"paxi-bench-{Guid.NewGuid():N}"[..23])).FullName;
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException)
        {
            throw new UsageException($"cannot create a directory in {place}: {fault.Message}");
        }

        Orphans.RemoveOnExit(Path);
    }

    public string Path { get; }

    public void Dispose()
    {
        try
        {
            Directory.Delete(Path, recursive: true);
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException)
        {
            Console.Error.WriteLine($"paxi-bench: {Path} could not be removed: {fault.Message}");
        }
    }
}
