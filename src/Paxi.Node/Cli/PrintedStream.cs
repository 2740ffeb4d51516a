namespace Paxi.Node.Cli;

/// <summary>
/// Standard output or standard error. What it does not take, since it is closed or on a full disk, is dropped and
/// remembered, and nothing is thrown: printing comes after the work, or in the midst of it, and decides about neither.
/// Each write is tried anew, so a log goes on when its disk has room again.
/// </summary>
/// <param name="inner">Where the bytes go; null when it is closed.</param>
internal sealed class PrintedStream(Stream? inner) : Stream
{
    private string? _problem;

    /// <summary>Whether it was given something, taken or not, since this was set to false.</summary>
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

    /// <summary>One that the process was not given.</summary>
    public static PrintedStream Closed() => new(null);

    /// <summary>The stream below, whose errors are thrown.</summary>
    /// <exception cref="IOException">It is closed.</exception>
    public Stream Inner() => inner ?? throw new IOException("it is closed");

    /// <summary>Why something was dropped since this was last asked, in a few words; null when all was taken.</summary>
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
        // Whoever read a pipe and went, as `head` does, has what it wanted.
        if (!reason.Contains("Broken pipe", StringComparison.OrdinalIgnoreCase))
        {
            _problem ??= reason;
        }
    }
}
