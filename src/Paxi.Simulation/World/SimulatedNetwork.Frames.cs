using System.Globalization;
using Paxi.Actors.Clients;
using Paxi.Actors.Configuration;
using Paxi.Actors.Wire;
using Envelope = Paxi.Actors.Links.Envelope;

namespace Paxi.TestKit.World;

/// <content>
/// Enforces the maximum frame size. Akka.Remote discards a larger message on every retry, so a protocol that sends one
/// waits forever. The simulator drops it too, and reports a failure.
/// </content>
public sealed partial class SimulatedNetwork
{
    /// <summary>
    /// The property that a message larger than a frame breaks, as a <see cref="WorldFailure.Check"/>.
    /// </summary>
    public const string FrameCheck = "messages fit into a frame";

    /// <summary>
    /// An allowance for Akka's header: the receiver's and sender's paths, the serializer ID and the manifest.
    /// </summary>
    private const int AkkaHeaderBytes = 512;

    /// <summary>The largest serialized message that passes.</summary>
    public const int MaxMessageBytes = SystemConfiguration.MaxFrameBytes - AkkaHeaderBytes;

    /// <param name="form">
    /// Null if serialization is off. Then only a message with a large size hint is serialized, to measure it.
    /// </param>
    private bool FitsFrame(SimulatedLink link, object message, WireForm? form)
    {
        if (form is null && Hint(message) > MaxMessageBytes / 2)
        {
            form = WireForm.Of(link.From.System.ActorSystem, message);
        }

        if (form is null || form.Bytes.Length <= MaxMessageBytes)
        {
            return true;
        }

        Counters.Oversized++;
        Trace("oversized", link, message, form.Bytes.Length);
        var error = string.Create(CultureInfo.InvariantCulture,
            $"a message larger than a frame: {Describe(message)} takes {form.Bytes.Length:N0} bytes, "
            + $"and the limit is {MaxMessageBytes:N0}");
        World.AddFailure(new WorldFailure(World.Now, link.From.Name, link.Name, error, null) { Check = FrameCheck });
        return false;
    }

    private static long Hint(object message) => message switch
    {
        Envelope envelope => envelope.Messages.Sum(static inner => (long)inner.SizeHint),
        ClientReplies replies => replies.Results.Length,
        IWireMessage other => other.SizeHint,
        _ => 0,
    };

    /// <summary>Lists the message types in an envelope, largest first.</summary>
    private static string Describe(object message) => message is not Envelope envelope
        ? message.GetType().Name
        : string.Join(", ", envelope.Messages
            .GroupBy(static inner => inner.GetType().Name)
            .OrderByDescending(static type => type.Sum(static inner => (long)inner.SizeHint))
            .Select(static type => type.Count() == 1
                ? type.Key
                : string.Create(CultureInfo.InvariantCulture, $"{type.Count()} {type.Key}")));
}
