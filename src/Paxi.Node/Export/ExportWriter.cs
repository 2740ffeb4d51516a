using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Unicode;
using Paxi.Actors.Store;

namespace Paxi.Node.Export;

/// <summary>Writes the lines of an <see cref="ExportFile"/>, only by the stream's asynchronous methods.</summary>
[SuppressMessage("Reliability", "CA1001", Justification = "The JSON writer holds only managed memory.")]
internal sealed class ExportWriter
{
    private const int FlushBytes = 256 << 10;

    private static readonly JsonWriterOptions MinimalEscaping =
        new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    private static readonly JsonEncodedText s_key = JsonEncodedText.Encode("key"u8, MinimalEscaping.Encoder);
    private static readonly JsonEncodedText s_value = JsonEncodedText.Encode("value"u8, MinimalEscaping.Encoder);

    private readonly ArrayBufferWriter<byte> _unwritten = new();
    private readonly Utf8JsonWriter _json;
    private readonly Stream _destination;
    private long _count;
    private long _leased;
    private long _withoutTimeToLive;
    private long _bytes;

    public ExportWriter(Stream to, long revision, bool isSealed)
    {
        (_destination, Revision) = (to, revision);
        _json = new Utf8JsonWriter(_unwritten, MinimalEscaping);
        var json = BeginLine();
        json.WriteNumber("paxi_export", ExportFile.Format);
        json.WriteNumber("revision", revision);
        if (isSealed)
        {
            json.WriteString("checksum", "sha256");
        }

        EndLine();
    }

    public long Revision { get; }

    /// <summary>Whether the last line declares this guarantee. A revision above 0 implies it.</summary>
    public bool HasWholeTransactions { get; init; }

    /// <inheritdoc cref="HasWholeTransactions"/>
    public bool IsOneInstant { get; init; }

    public Task AddAsync(string key, ReadOnlyMemory<byte> value, SavedLease lease, CancellationToken cancellation) =>
        AddAsync(key, value, lease, createRevision: 0, cancellation);

    /// <param name="createRevision">Is saved for a key in the queue of a lock; 0 if it is not known.</param>
    public Task AddAsync(
        string key, ReadOnlyMemory<byte> value, SavedLease lease, long createRevision, CancellationToken cancellation)
    {
        var json = BeginLine();

        // Tools such as jq would silently replace the unpaired surrogates of a binary key.
        if (KeyEncoding.IsBinary(key))
        {
            json.WriteBase64String("key_base64", KeyEncoding.GetBytes(key));
        }
        else
        {
            json.WriteString(s_key, key);
        }

        if (Utf8.IsValid(value.Span))
        {
            json.WriteString(s_value, value.Span);
        }
        else
        {
            json.WriteBase64String("value_base64", value.Span);
        }

        if (lease.Id != 0)
        {
            json.WriteString("lease", $"{lease.Id:x}");
            _leased++;
            _withoutTimeToLive += new ExportedKey(key, [], lease).LacksTimeToLive ? 1 : 0;
        }

        if (lease.TimeToLive > TimeSpan.Zero)
        {
            json.WriteNumber("ttl", (long)Math.Ceiling(lease.TimeToLive.TotalSeconds));
        }

        if (createRevision > 0 && ExportedKey.IsQueueKey(key, lease.Id))
        {
            json.WriteNumber(ExportFile.CreateRevision, createRevision);
        }

        EndLine();
        _count++;
        return _unwritten.WrittenCount < FlushBytes ? Task.CompletedTask : WriteAsync(cancellation);
    }

    public async Task<ExportSummary> EndAsync(
        BackupOrigin? origin, BackupLimits? limits, CancellationToken cancellation)
    {
        var json = BeginLine();
        json.WriteBoolean("end", true);
        json.WriteNumber("count", _count);
        if (HasWholeTransactions)
        {
            json.WriteBoolean(ExportFile.WholeTransactions, true);
        }

        if (IsOneInstant)
        {
            json.WriteBoolean(ExportFile.OneInstant, true);
        }

        origin?.Write(json);
        limits?.Write(json);
        EndLine();
        await WriteAsync(cancellation);
        await _destination.FlushAsync(cancellation);
        return new ExportSummary(Revision, _count, _leased)
        {
            Bytes = _bytes,
            WithoutTimeToLive = _withoutTimeToLive,
            HasWholeTransactions = HasWholeTransactions,
            IsOneInstant = IsOneInstant,
        };
    }

    private async Task WriteAsync(CancellationToken cancellation)
    {
        await _destination.WriteAsync(_unwritten.WrittenMemory, cancellation);
        _bytes += _unwritten.WrittenCount;
        _unwritten.ResetWrittenCount();
    }

    private Utf8JsonWriter BeginLine()
    {
        _json.Reset();
        _json.WriteStartObject();
        return _json;
    }

    private void EndLine()
    {
        _json.WriteEndObject();
        _json.Flush();
        _unwritten.Write("\n"u8);
    }
}
