namespace Paxi.Node.Cli;

/// <summary>
/// Wraps standard output or standard error. If a write fails because the stream is closed or its disk is full, the
/// bytes are dropped and the error is recorded. Nothing is thrown, because printing must not affect the work itself.
/// Later writes are still attempted, so a log resumes when its disk has space again.
/// </summary>
/// <param name="inner">Where the bytes go; null when it is closed.</param>
internal sealed class PrintedStream(Stream? inner) : Stream
{
    private string? _problem;

    /// <summary>Whether a write was attempted since this was last set to false.</summary>
    public bool IsUsed { get; set; }

    public override bool CanRead => false;

    public override bool CanSeek => false;

    public override bool CanWrite => true;

    public override long Length => throw new NotSupportedException();

    public override long Position
    {
        get => throw new NotSupportedException();
        set => throw new NotSupportedException();
    }

    /// <summary>Represents a standard stream that was closed when the process started.</summary>
    public static PrintedStream Closed() => new(null);

    /// <summary>The underlying stream, whose errors are thrown.</summary>
    /// <exception cref="IOException">It is closed.</exception>
    public Stream Inner() => inner ?? throw new IOException("it is closed");

    /// <summary>Returns and clears the reason why bytes were dropped; null if none were.</summary>
    public string? TakeProblem() => Interlocked.Exchange(ref _problem, null);

    public override void Write(byte[] buffer, int offset, int count) => Write(buffer.AsSpan(offset, count));

    public override void Write(ReadOnlySpan<byte> buffer)
    {
        IsUsed |= !buffer.IsEmpty;
        try
        {
            Inner().Write(buffer);
        }
        catch (Exception fault) when (IsOfTheOutput(fault))
        {
            Remember(fault);
        }
    }

    public override Task WriteAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        WriteAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();

    public override async ValueTask WriteAsync(
        ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        IsUsed |= !buffer.IsEmpty;
        try
        {
            await Inner().WriteAsync(buffer, cancellationToken);
        }
        catch (Exception fault) when (IsOfTheOutput(fault))
        {
            Remember(fault);
        }
    }

    public override void Flush()
    {
        try
        {
            inner?.Flush();
        }
        catch (Exception fault) when (IsOfTheOutput(fault))
        {
            Remember(fault);
        }
    }

    public override int Read(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();

    private static bool IsOfTheOutput(Exception fault) =>
        fault is IOException or UnauthorizedAccessException or ObjectDisposedException;

    private void Remember(Exception fault)
    {
        var reason = (fault.InnerException ?? fault).Message.ReplaceLineEndings(" ").TrimEnd('.');
        // It is not an error if the reader of a pipe exits early, as `head` does.
        if (!reason.Contains("Broken pipe", StringComparison.OrdinalIgnoreCase))
        {
            _problem ??= reason;
        }
    }
}
