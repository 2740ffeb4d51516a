using System.Runtime.Serialization;
using Akka.Actor;
using Akka.Serialization;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Envelope = Paxi.Actors.Links.Envelope;

namespace Paxi.Actors.Wire;

/// <summary>
/// Carries <see cref="IWireMessage"/>s in their compact binary form. The manifest is one letter: what the bytes hold.
/// <code>
/// E  Envelope          as in EnvelopeCodec: from u32, settings u32, epoch varint,
///                      { tag u8, length u32, body{length} }*
/// X  Envelope          cluster u64, then as E; never sent: the receiving transport adds the sender's cluster ID
/// Q  ClientRequests    its binary form
/// R  ClientReplies     its binary form
/// F  ClientRefusal     its binary form
/// I  ClientInterrupted its binary form
/// T  CommandTraces     its binary form
/// </code>
/// Other wire messages travel only inside an envelope. Decoded messages hold slices of the received bytes. Any
/// malformed input throws <see cref="WireFormatException"/>.
/// </summary>
internal sealed class PaxiSerializer(ExtendedActorSystem system) : SerializerWithStringManifest(system)
{
    /// <summary>
    /// The ID of this serializer on the wire. It must never change. Akka reserves 0 to 40 and some negative numbers.
    /// </summary>
    public const int FixedIdentifier = 7294;

    internal const string EnvelopeManifest = "E";
    internal const string MarkedEnvelopeManifest = "X";
    internal const string RequestsManifest = "Q";
    private const string RepliesManifest = "R";
    private const string RefusalManifest = "F";
    private const string InterruptedManifest = "I";
    private const string TracesManifest = "T";

    private const string NoReplica = "this actor system hosts no replica, so it accepts no envelopes";

    /// <summary>A writer whose buffer has grown beyond this size is not cached.</summary>
    private const int MaxRetainedCapacity = 4 << 20;

    [ThreadStatic]
    private static WireWriter? s_writer;

    private WireState? _wire;

    public override int Identifier => FixedIdentifier;

    // This is lazy, because Akka creates serializers before extensions.
    private WireState Wire => _wire ??= WireState.Of(system);

    private IEnvelopeCodec Envelopes => Wire.Envelopes ?? throw new WireFormatException(NoReplica);

    public override string Manifest(object o) => o switch
    {
        Envelope => EnvelopeManifest,
        ClientRequests => RequestsManifest,
        ClientReplies => RepliesManifest,
        ClientRefusal => RefusalManifest,
        ClientInterrupted => InterruptedManifest,
        CommandTraces => TracesManifest,
        _ => throw new WireFormatException(
            $"{o.GetType().Name} cannot be sent by itself; the links must wrap it in an envelope"),
    };

    public override byte[] ToBinary(object obj)
    {
        // The cached writer is removed while in use, so that a nested call gets another one.
        var writer = s_writer ?? new WireWriter(4096);
        s_writer = null;
        writer.Clear();
        Write(obj, writer);
        var bytes = writer.ToArray();
        (obj as Envelope)?.Count?.Add(bytes.Length);
        if (writer.Capacity <= MaxRetainedCapacity)
        {
            s_writer = writer;
        }

        return bytes;
    }

    public override object FromBinary(byte[] bytes, string manifest)
    {
        try
        {
            return Read(bytes, manifest);
        }
        catch (WireFormatException)
            when (manifest is EnvelopeManifest or MarkedEnvelopeManifest && Wire.Envelopes is null)
        {
            // Peers send as soon as the system listens, and its replica starts a moment later.
            Wire.Refusals.ReportQuietly($"a message '{manifest}'", NoReplica);
            throw;
        }
        catch (Exception fault)
        {
            Wire.Refusals.Report($"a message '{manifest}'", fault.Message);
            if (fault is SerializationException)
            {
                throw;
            }

            throw new WireFormatException($"the bytes are not a valid message '{manifest}': {fault.Message}");
        }
    }

    private void Write(object message, WireWriter writer)
    {
        switch (message)
        {
            case Envelope envelope:
                Envelopes.Write(envelope, writer);
                break;
            case ClientRequests requests:
                ClientWire.Write(requests, writer);
                break;
            case ClientReplies replies:
                ClientWire.Write(replies, writer);
                break;
            case ClientRefusal refusal:
                ClientWire.Write(refusal, writer);
                break;
            case ClientInterrupted interrupted:
                ClientWire.Write(interrupted, writer);
                break;
            case CommandTraces traces:
                CommandTraces.Write(traces, writer);
                break;
            default:
                throw new WireFormatException(
                    $"{message.GetType().Name} cannot be sent by itself; the links must wrap it in an envelope");
        }
    }

    private Envelope ReadMarked(ref WireReader reader)
    {
        var cluster = reader.UInt64();
        return Envelopes.Read(ref reader, Wire.Refusals) with { Cluster = cluster };
    }

    private object Read(byte[] bytes, string manifest)
    {
        var reader = new WireReader(bytes);
        object message = manifest switch
        {
            EnvelopeManifest => Envelopes.Read(ref reader, Wire.Refusals),
            MarkedEnvelopeManifest => ReadMarked(ref reader),
            RequestsManifest => ClientWire.ReadRequests(ref reader),
            RepliesManifest => ClientWire.ReadReplies(ref reader),
            RefusalManifest => ClientWire.ReadRefusal(ref reader),
            InterruptedManifest => ClientWire.ReadInterrupted(ref reader),
            TracesManifest => CommandTraces.Read(ref reader),
            _ => throw new WireFormatException($"no message has the manifest '{manifest}'"),
        };
        return reader.End
            ? message
            : throw new WireFormatException($"{reader.Remaining} bytes too many after a message '{manifest}'");
    }
}
