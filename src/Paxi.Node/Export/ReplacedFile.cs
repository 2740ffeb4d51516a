using Paxi.Actors.Journal;

namespace Paxi.Node.Export;

/// <summary>
/// Writes a file that replaces the previous one only once it is complete and flushed to disk. Only its owner may read
/// it. A pipe or a device is written directly.
/// </summary>
internal sealed class ReplacedFile : IDisposable
{
    private readonly string _path;
    private readonly string? _draft;
    private readonly FileStream _stream;

    public ReplacedFile(string path)
    {
        _path = path;
        var options =
            new FileStreamOptions { Mode = FileMode.Open, Access = FileAccess.Write, Share = FileShare.ReadWrite, BufferSize = 0 };
        if (File.Exists(path))
        {
            _stream = new FileStream(path, options);
            var named = Path.GetFullPath(path);
            _path = _stream.CanSeek ? File.ResolveLinkTarget(named, returnFinalTarget: true)?.FullName ?? named : named;

            // .NET does not tell a device from an empty file.
            if (!_stream.CanSeek || (_stream.Length == 0 && (IsBelowDev(named) || IsBelowDev(_path))))
            {
                return;
            }

            _stream.Dispose();
        }

        options.Mode = FileMode.CreateNew;
        if (!OperatingSystem.IsWindows())
        {
            options.UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite;
        }

        _draft = $"{_path}.{Path.GetRandomFileName()[..8]}.part";
        _stream = new FileStream(_draft, options);
    }

    public Stream Stream => _stream;

    public void Commit()
    {
        _stream.Flush(flushToDisk: true);
        _stream.Dispose();
        if (_draft is not null)
        {
            File.Move(_draft, _path, overwrite: true);
            DirectorySync.One(Path.GetDirectoryName(Path.GetFullPath(_path))!);
        }
    }

    public void Dispose()
    {
        _stream.Dispose();
        if (_draft is not null)
        {
            File.Delete(_draft);
        }
    }

    private static bool IsBelowDev(string path) => path.StartsWith("/dev/", StringComparison.Ordinal);
}
