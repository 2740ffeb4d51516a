using Akka.Actor;
using Google.Protobuf;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Remoting;

/// <summary>
/// What one end of a connection says about itself. It is appended to Akka's handshake, and to a heartbeat when it
/// changes. Akka ignores the additional field.
/// <code>
/// frame := 2 instruction, 15 info { 1 cluster, 2 addresses, 3 is client, 4 dialled, 5 is probe, 6 access age,
///                                    7 access hash, 8 is other cluster }
/// </code>
/// </summary>
/// <param name="Cluster">The cluster ID that a replica has or that a client expects; 0 for none.</param>
/// <param name="Addresses">The hash of the addresses in a replica's configuration; 0 for none.</param>
/// <param name="IsClient">Whether the sender uses the connection as a client.</param>
internal sealed record PeerInfo(ulong Cluster, ulong Addresses, bool IsClient)
{
    private const int Field = 15;

    /// <summary>The <see cref="NameOf"/> the address that the sender dialled; empty if it did not dial.</summary>
    public string Dialled { get; init; } = "";

    /// <summary>Whether the sender wants only the answer to its handshake.</summary>
    public bool IsProbe { get; init; }

    /// <summary>For how many milliseconds the sender has had users; 0 if it has none, null if it omits this.</summary>
    public ulong? AccessAge { get; init; }

    /// <summary>The secret hash of the sender's access rules; 0 unless both ends are replicas.</summary>
    public ulong AccessHash { get; init; }

    /// <summary>In the denial of a probe: the probe's cluster ID is not the sender's, which stays hidden.</summary>
    public bool IsOtherCluster { get; init; }

    public bool IsReplica => !IsClient && (Cluster != 0 || Addresses != 0);

    /// <summary>An address without its scheme, in the form in which addresses are compared.</summary>
    public static string NameOf(Address address) => FormattableString.Invariant(
        $"{address.System}@{address.Host?.Trim('[', ']').ToUpperInvariant()}:{address.Port}");

    /// <summary>Returns null if the frame has none, or is malformed.</summary>
    public static PeerInfo? Find(ReadOnlyMemory<byte> frame)
    {
        try
        {
            var bytes = ProtoFields.Find(frame, Field);
            var info = new PeerInfo(0, 0, false);
            for (var fields = new ProtoFields(bytes); fields.Next();)
            {
                info = fields.Number switch
                {
                    1 => info with { Cluster = fields.Value },
                    2 => info with { Addresses = fields.Value },
                    3 => info with { IsClient = fields.Value != 0 },
                    4 => info with { Dialled = fields.Text },
                    5 => info with { IsProbe = fields.Value != 0 },
                    6 => info with { AccessAge = fields.Value },
                    7 => info with { AccessHash = fields.Value },
                    8 => info with { IsOtherCluster = fields.Value != 0 },
                    _ => info,
                };
            }

            return bytes.IsEmpty ? null : info;
        }
        catch (WireFormatException)
        {
            return null;
        }
    }

    public ByteString AppendTo(ByteString instruction)
    {
        var (info, frame) = (new WireWriter(), new WireWriter());
        ProtoFields.WriteFixed(info, 1, Cluster);
        ProtoFields.WriteFixed(info, 2, Addresses);
        ProtoFields.WriteVarint(info, 3, IsClient ? 1UL : 0);
        ProtoFields.Write(info, 4, Dialled);
        ProtoFields.WriteVarint(info, 5, IsProbe ? 1UL : 0);
        if (AccessAge is { } age)
        {
            ProtoFields.WriteVarint(info, 6, age);
            ProtoFields.WriteFixed(info, 7, AccessHash);
        }

        if (IsOtherCluster)
        {
            ProtoFields.WriteVarint(info, 8, 1);
        }

        frame.Raw(instruction.Span);
        ProtoFields.Write(frame, Field, info.WrittenSpan);
        return UnsafeByteOperations.UnsafeWrap(frame.WrittenMemory);
    }
}
