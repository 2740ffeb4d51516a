using System.Runtime.Serialization;
using Akka.Actor;
using Akka.Serialization;

namespace Paxi.Actors.Wire;

/// <summary>
/// Serializes <see cref="IControlMessage"/>s with Hyperion, restricted to the allowlist <see cref="KernelMessages"/>.
/// It uses no manifest, because Akka would load the type that a manifest names before it could be rejected.
/// </summary>
internal sealed class HyperionSerializer(ExtendedActorSystem system) : SerializerWithStringManifest(system)
{
    /// <summary>The ID of this serializer on the wire. It must never change.</summary>
    public const int FixedIdentifier = 7295;

    // Compiled on first use, because clients and simulated replicas never see a control-plane message.
    private static readonly Lazy<HyperionCodec> Codec = new(static () => new HyperionCodec(KernelMessages.Control));

    private readonly bool _admin = system.Settings.Config.GetBoolean("paxi.admin", false);
    private WireState? _wire;

    public override int Identifier => FixedIdentifier;

    private WireState Wire => _wire ??= WireState.Of(system);

    public override string Manifest(object o) => "";

    /// <summary>
    /// Compiles the serializer in advance, which takes a few tenths of a second. Otherwise the first control-plane
    /// message would do this on the thread that reads the sockets, and stall all peers and clients.
    /// </summary>
    public static void CompileAhead() => _ = Codec.Value.Read(Codec.Value.Write(Epochs.EpochRequest.Instance));

    public override byte[] ToBinary(object obj) => obj is IControlMessage
        ? Codec.Value.Write(obj)
        : throw new WireFormatException($"{obj.GetType().Name} is not a control-plane message");

    public override object FromBinary(byte[] bytes, string manifest)
    {
        try
        {
            return Codec.Value.Read(bytes) switch
            {
                IAdminMessage when !_admin => throw new WireFormatException(
                    "this node rejects administrative messages because paxi.admin is off"),
                IControlMessage message => message,
                var part => throw new WireFormatException($"{part.GetType().Name} cannot be sent by itself"),
            };
        }
        catch (SerializationException fault)
        {
            Wire.Refusals.Report("a control-plane message", fault.Message);
            throw;
        }
    }
}
