namespace Paxi.Node.Export;

/// <summary>Creates files without a name, which vanish with the process.</summary>
internal static class TemporaryFile
{
    /// <exception cref="TemporaryFileException">The temporary directory is missing or not writable.</exception>
    public static FileStream Create(int bufferSize) => Guarded(() =>
    {
        var file = new FileStream(
            Path.GetTempFileName(), FileMode.Open, FileAccess.ReadWrite, FileShare.Delete, bufferSize);
        File.Delete(file.Name);
        return file;
    });

    /// <exception cref="TemporaryFileException">The temporary directory is missing, not writable, or full.</exception>
    public static FileStream CopyOf(Stream source)
    {
        var (copy, buffer) = (Create(bufferSize: 0), new byte[64 << 10]);
        try
        {
            for (int length; (length = source.Read(buffer)) > 0;)
            {
                Guarded(() =>
                {
                    copy.Write(buffer, 0, length);
                    return copy;
                });
            }

            return copy;
        }
        catch
        {
            copy.Dispose();
            throw;
        }
    }

    private static FileStream Guarded(Func<FileStream> action)
    {
        try
        {
            return action();
        }
        catch (Exception cause) when (cause is IOException or UnauthorizedAccessException)
        {
            throw new TemporaryFileException(cause);
        }
    }
}

/// <summary>It has no inner exception, because callers treat an inner I/O error as a network failure.</summary>
internal sealed class TemporaryFileException(Exception cause) : IOException(
    $"a temporary file cannot be written in {Path.GetTempPath()} "
    + $"({cause.Message.ReplaceLineEndings(" ").TrimEnd('.')}); "
    + "set TMPDIR to a writable directory with enough space");
