using Paxi.Actors.Administration;
using Paxi.Actors.Epochs;

namespace Paxi.Node.Export;

/// <summary>
/// Keeps the parts of an <see cref="InitialState"/> in a temporary file. The command usually runs on the machine of a
/// replica, which needs that memory for the same keys.
/// </summary>
internal sealed class InitialStateFile : IDisposable
{
    private readonly FileStream _file = TemporaryFile.Create(bufferSize: 0);
    private readonly List<(long Offset, int Length)> _parts = [];

    /// <inheritdoc cref="InitialStore.Export" path="/param"/>
    /// <exception cref="TemporaryFileException">The temporary directory is missing, not writable, or full.</exception>
    public InitialStateFile(InitialStore store, string source, long quotaBytes)
    {
        try
        {
            State = store.Export(source, quotaBytes, part =>
            {
                _parts.Add((_file.Position, part.Length));
                _file.Write(part.Span);
            });
        }
        catch (IOException cause)
        {
            _file.Dispose();
            throw new TemporaryFileException(cause);
        }
    }

    public InitialState State { get; }

    public UploadPart Read(long number)
    {
        var (offset, length) = _parts[checked((int)number)];
        var bytes = new byte[length];
        _file.Position = offset;
        _file.ReadExactly(bytes);
        return new UploadPart(State, number, bytes);
    }

    public void Dispose() => _file.Dispose();
}
