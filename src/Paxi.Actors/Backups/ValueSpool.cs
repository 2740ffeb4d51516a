namespace Paxi.Actors.Backups;

/// <summary>Holds the values of a backup until it is complete: the first in memory, and the rest in a file.</summary>
internal sealed class ValueSpool(int memoryBytes = 32 << 20) : IDisposable
{
    private readonly MemoryStream _memory = new();
    private FileStream? _file;

    /// <summary>Returns the offset for <see cref="Read"/>.</summary>
    /// <exception cref="IOException">The temporary file cannot be written.</exception>
    public long Add(ReadOnlySpan<byte> value)
    {
        if (_memory.Length + value.Length < memoryBytes)
        {
            _memory.Write(value);
            return _memory.Length - value.Length;
        }

        _file ??= CreateFile();
        _file.Write(value);
        return memoryBytes + _file.Position - value.Length;
    }

    /// <summary>Call this after the last value was added.</summary>
    public void Flush() => _file?.Flush();

    public ReadOnlyMemory<byte> Read(long offset, int length)
    {
        if (offset < memoryBytes)
        {
            return _memory.GetBuffer().AsMemory((int)offset, length);
        }

        var value = new byte[length];
        _file!.Position = offset - memoryBytes;
        _file.ReadExactly(value);
        return value;
    }

    public void Dispose()
    {
        _memory.Dispose();
        try
        {
            _file?.Dispose();
        }
        catch (IOException)
        {
            // The disk has no room for the buffered values, which nobody will read.
        }
    }

    private static FileStream CreateFile()
    {
        // Only its owner can read this file. On Unix it loses its name at once, so even a killed process leaves none.
        var path = Path.GetTempFileName();
        var options = OperatingSystem.IsWindows() ? FileOptions.DeleteOnClose : FileOptions.None;
        var file = new FileStream(path, FileMode.Open, FileAccess.ReadWrite, FileShare.None, 4096, options);
        if (!OperatingSystem.IsWindows())
        {
            File.Delete(path);
        }

        return file;
    }
}
