namespace Paxi.Node.Tests.Hosting;

/// <summary>Keeps what is written. The first asynchronous write waits for an action.</summary>
internal sealed class TriggerStream(Func<Task> action) : MemoryStream
{
    private Task? _done;

    public override async ValueTask WriteAsync(
        ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        await (_done ??= action());
        Write(buffer.Span);
    }
}
