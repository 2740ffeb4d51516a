using System.Text;

namespace Paxi.Actors.Journal;

/// <summary>Who may read a <see cref="ReplacedFile"/> on Unix.</summary>
internal enum FileReaders
{
    /// <summary>Those who could read the previous file. A new file follows the umask.</summary>
    PreviousOrDefault,

    /// <summary>Those who could read the previous file. A new file is private.</summary>
    PreviousOrOwner,

    /// <summary>Only its owner.</summary>
    Owner,
}

/// <summary>
/// Writes a file that replaces the previous one only once it is complete and on disk. A pipe, a device or an open
/// descriptor, such as <c>/dev/stderr</c>, is written directly.
/// </summary>
internal sealed class ReplacedFile : IDisposable
{
    private readonly string _path;
    private readonly FileReaders _readers;
    private string? _draft;
    private FileStream? _stream;

    /// <summary>Blocks until a pipe has a reader. It creates nothing, so the caller may abandon it.</summary>
    public ReplacedFile(string path, FileReaders readers)
    {
        var named = Path.GetFullPath(path);
        _readers = readers;
        _path = named;
        if (!File.Exists(named))
        {
            return;
        }

        var existing = new FileStream(named, Options(FileMode.Open));
        if (!existing.CanSeek)
        {
            _stream = existing;
            return;
        }

        // After a rename, whoever has the descriptor would write to a file without a name.
        if (IsDescriptor(named))
        {
            existing.Seek(0, SeekOrigin.End);
            _stream = existing;
            return;
        }

        _path = SymbolicLinks.Resolve(named);

        // .NET does not tell a device from an empty file.
        if (existing.Length == 0 && (IsDevice(named) || IsDevice(_path)))
        {
            _stream = existing;
        }
        else
        {
            existing.Dispose();
        }
    }

    /// <summary>It has no buffer.</summary>
    public Stream Stream => Open();

    private bool Inherits => _readers != FileReaders.Owner && File.Exists(_path);

    public static void Write(string path, Action<Stream> write, FileReaders readers = FileReaders.PreviousOrDefault)
    {
        using var file = new ReplacedFile(path, readers);
        write(file.Stream);
        file.Commit();
    }

    /// <summary>Writes UTF-8 without a byte order mark.</summary>
    public static void WriteText(
        string path, Action<TextWriter> write, FileReaders readers = FileReaders.PreviousOrDefault) => Write(
        path,
        stream =>
        {
            using var text = new StreamWriter(stream, new UTF8Encoding(false), bufferSize: 64 << 10, leaveOpen: true);
            write(text);
        },
        readers);

    /// <summary>Writes UTF-8 without a byte order mark.</summary>
    public static void WriteText(string path, string text) => WriteText(path, writer => writer.Write(text));

    public void Commit()
    {
        var stream = Open();
        FileSync.Flush(stream);
        stream.Dispose();
        if (_draft is null)
        {
            return;
        }

        if (OperatingSystem.IsWindows() && Inherits)
        {
            // Unlike a move, this keeps the ACL of the previous file.
            File.Replace(_draft, _path, destinationBackupFileName: null);
        }
        else
        {
            File.Move(_draft, _path, overwrite: true);
        }

        DirectorySync.One(Path.GetDirectoryName(_path)!);
    }

    public void Dispose()
    {
        _stream?.Dispose();
        if (_draft is not null)
        {
            File.Delete(_draft);
        }
    }

    private static FileStreamOptions Options(FileMode mode) =>
        new() { Mode = mode, Access = FileAccess.Write, Share = FileShare.ReadWrite, BufferSize = 0 };

    private static bool IsDescriptor(string path) =>
        path is "/dev/stdout" or "/dev/stderr" || Path.GetDirectoryName(path) is "/dev/fd" or "/proc/self/fd";

    private static bool IsDevice(string path) =>
        path.StartsWith("/dev/", StringComparison.Ordinal) && !path.StartsWith("/dev/shm/", StringComparison.Ordinal);

    private FileStream Open()
    {
        if (_stream is not null)
        {
            return _stream;
        }

        var options = Options(FileMode.CreateNew);
        var inherits = Inherits;
        if (!OperatingSystem.IsWindows() && (inherits || _readers != FileReaders.PreviousOrDefault))
        {
            options.UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite;
        }

        var draft = $"{_path}.{Path.GetRandomFileName()[..8]}.part";
        _stream = new FileStream(draft, options);
        _draft = draft;
        if (!OperatingSystem.IsWindows() && inherits)
        {
            FilePermissions.Copy(_path, _stream.SafeFileHandle);
        }

        return _stream;
    }
}
