using System.Text;
using Akka.Actor;
using Akka.Configuration;
using Akka.Serialization;

namespace Paxi.Actors.Wire;

/// <summary>
/// Replaces an Akka serializer that would instantiate any type that the sender names. Akka selects the serializer of an
/// incoming message by its ID, so each replacement has the ID of the original. It rejects every message in both
/// directions, without loading the type in the manifest.
/// </summary>
internal abstract class RefusingSerializer(ExtendedActorSystem system) : SerializerWithStringManifest(system)
{
    private WireState? _wire;

    private WireState Wire => _wire ??= WireState.Of(system);

    public override string Manifest(object o) => "";

    public override byte[] ToBinary(object obj) =>
        throw new WireFormatException(
            $"{obj.GetType().FullName} cannot be sent: it is neither an IWireMessage nor an IControlMessage");

    /// <summary>Describes the rejected bytes for the log, without deserializing them.</summary>
    protected virtual string KindOf(ReadOnlySpan<byte> bytes) => $"serializer {Identifier}";

    public override object FromBinary(byte[] bytes, string manifest)
    {
        var kind = string.IsNullOrEmpty(manifest) ? KindOf(bytes) : manifest;
        Wire.Refusals.Report(kind, "it is not an allowed message type");
        throw new WireFormatException($"'{(kind.Length <= 100 ? kind : kind[..100])}' is not an allowed message type");
    }
}

/// <summary>Replaces Newtonsoft JSON, which is Akka's fallback serializer.</summary>
internal sealed class JsonRefusal(ExtendedActorSystem system) : RefusingSerializer(system)
{
    /// <param name="system">The system it refuses for.</param>
    /// <param name="settings">The settings that Akka passes to a serializer of this name. They are ignored.</param>
    public JsonRefusal(ExtendedActorSystem system, Config settings) : this(system) => _ = settings;

    public override int Identifier => 1;

    /// <summary>The first type that the JSON names.</summary>
    protected override string KindOf(ReadOnlySpan<byte> bytes)
    {
        const int longest = 100;
        var mark = "\"$type\":\""u8;
        if (bytes.IndexOf(mark) is var at && at < 0)
        {
            return base.KindOf(bytes);
        }

        var name = bytes[(at + mark.Length)..];
        var end = name.IndexOf((byte)'"');
        return Encoding.UTF8.GetString(name[..Math.Min(longest, end < 0 ? name.Length : end)]);
    }
}

/// <summary>
/// Replaces the serializer for Akka's remote deployment, which lets a peer start an actor of any type.
/// </summary>
internal sealed class DeploymentRefusal(ExtendedActorSystem system) : RefusingSerializer(system)
{
    public override int Identifier => 3;
}
