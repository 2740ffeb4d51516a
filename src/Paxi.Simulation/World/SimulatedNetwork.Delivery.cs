using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Gateway;
using Paxi.Actors.Links;
using Envelope = Paxi.Actors.Links.Envelope;

namespace Paxi.TestKit.World;

/// <content>Carries a message from sender to receiver: serialization, faults, delay and delivery.</content>
public sealed partial class SimulatedNetwork
{
    private const ulong SendKind = 0x73656E64;
    private const ulong ArriveKind = 0x61727276;

    /// <summary>
    /// Called for each event of a message: <c>send</c>, then <c>deliver</c>, <c>lose</c>, <c>cut</c> or
    /// <c>unreachable</c>.
    /// </summary>
    internal Action<string, NetworkDelivery>? Moved { get; set; }

    /// <summary>Called when a link is cut or restored.</summary>
    internal Action? CutChanged { get; set; }

    /// <summary>Whether the replies to clients share the <see cref="NetworkOptions.Bandwidth"/> of a replica.</summary>
    internal bool LimitsReplies { get; set; }

    /// <summary>Whether the <see cref="NetworkOptions.Bandwidth"/> also applies within a zone.</summary>
    internal bool LimitsOwnZone { get; set; } = true;

    /// <summary>Selects messages that are always lost.</summary>
    internal Predicate<object>? Loses { get; set; }

    internal void Send(NetworkEndpoint from, NetworkEndpoint to, object message, IActorRef? receiver, IActorRef? sender)
    {
        var link = Link(from, to);
        if (link.IsHeld)
        {
            HoldApart(link, message, receiver, sender);
            return;
        }

        if (MakeDelivery(link, message, receiver, sender) is not { } delivery)
        {
            return;
        }

        if (from.Uplink is { } uplink && (_options.Bandwidth is not null || !uplink.IsIdle)
            && (message is Envelope || LimitsReplies) && (LimitsOwnZone || from.Zone != to.Zone)
            && !link.IsCut && !to.System.IsDead)
        {
            uplink.Send(delivery);
        }
        else
        {
            Propagate(delivery);
        }
    }

    /// <summary>Tells the receiver what its transport would measure when the bytes that leave now arrive.</summary>
    internal void ReportSaturated(SimulatedLink link, ReplicaId from)
    {
        var delay = (link.Delay ?? _options.Delay).Sample(_random, link.From.Zone, link.To.Zone);
        World.ScheduleOnce(TimeSpan.FromTicks(delay), () =>
        {
            if (!link.IsCut && link.CloggedUntil <= World.NowTicks && !link.To.System.IsDead)
            {
                Counters.Saturated++;
                link.To.FindLinks()?.Tell(new LinkSaturated(from), ActorRefs.NoSender);
            }
        });
    }

    /// <summary>Applies the link's faults and delay to a message whose last byte has left the sender.</summary>
    internal void Propagate(NetworkDelivery delivery)
    {
        var (link, message) = (delivery.Link, delivery.Message);
        if (link.IsCut)
        {
            Counters.Cut++;
            Trace("cut", delivery);
            return;
        }

        if (Loses?.Invoke(message) == true || Happens(link.Loss ?? _options.Loss))
        {
            Lose(link, delivery);
            return;
        }

        Schedule(link, delivery, isCopy: false);
        if (!HasCommands(message) && Happens(link.Duplication ?? _options.Duplication))
        {
            Counters.Duplicated++;
            Schedule(link, delivery, isCopy: true);
        }
    }

    internal void Lose(SimulatedLink link, NetworkDelivery delivery)
    {
        Counters.Lost++;
        Trace("lose", delivery);
    }

    internal void Arrive(NetworkDelivery delivery)
    {
        if (delivery.Link.To.Processor is { } processor)
        {
            processor.Read(delivery);
        }
        else
        {
            Take(delivery);
        }
    }

    internal void Take(NetworkDelivery delivery)
    {
        var link = delivery.Link;
        if (link.IsCut)
        {
            Counters.Cut++;
            Trace("cut", delivery);
            return;
        }

        var receiver = link.To.System.IsDead ? null : delivery.Receiver ?? link.To.FindLinks();
        if (receiver is null)
        {
            Counters.Unreachable++;
            Trace("unreachable", delivery);
            return;
        }

        if (!TryRead(delivery, out var message))
        {
            return;
        }

        Counters.Delivered++;
        World.RecordNumbers(ArriveKind, Numbers(link), TypeNumber(message), []);
        Trace("deliver", link, message, 0);
        Moved?.Invoke("deliver", delivery);
        receiver.Tell(message, delivery.Sender ?? ActorRefs.NoSender);
    }

    private NetworkDelivery? MakeDelivery(SimulatedLink link, object message, IActorRef? receiver, IActorRef? sender)
    {
        Counters.Sent++;
        Counters.Messages += message is Envelope envelope ? envelope.Messages.Count : 1;
        WireForm? form = null;
        if (_options.Serializes)
        {
            try
            {
                form = WireForm.Of(link.From.System.ActorSystem, message);
            }
            catch (Exception fault) when (fault is not OutOfMemoryException)
            {
                Refuse(link, message, fault);
                return null;
            }

            Counters.Bytes += form.Bytes.Length;
        }

        if (!FitsFrame(link, message, form))
        {
            return null;
        }

        World.RecordNumbers(SendKind, Numbers(link), TypeNumber(message), form is null ? default : form.Bytes);
        Trace("send", link, message, form?.Bytes.Length ?? 0);
        var delivery = new NetworkDelivery(this, link, message, form, receiver, sender);
        Moved?.Invoke("send", delivery);
        return delivery;
    }

    private bool TryRead(NetworkDelivery delivery, out object message)
    {
        message = delivery.Message;
        if (delivery.Form is not { } form)
        {
            return true;
        }

        try
        {
            message = form.Read(delivery.Link.To.System.ActorSystem);
            return true;
        }
        catch (Exception fault) when (fault is not OutOfMemoryException)
        {
            Refuse(delivery.Link, delivery.Message, fault);
            return false;
        }
    }

    /// <summary>Reports a failure, because a message that cannot be serialized or deserialized is a bug.</summary>
    private void Refuse(SimulatedLink link, object message, Exception fault)
    {
        Counters.Unserializable++;
        World.AddFailure(new WorldFailure(
            World.Now, link.From.Name, link.Name, $"{message.GetType().Name} failed to serialize or deserialize",
                fault));
    }

    private void Schedule(SimulatedLink link, NetworkDelivery delivery, bool isCopy)
    {
        var departure = link.From.Processor is { } processor ? processor.Write(delivery) : World.NowTicks;
        if (link.CloggedUntil > departure)
        {
            Counters.Clogged++;
            departure = link.CloggedUntil;
        }

        var arrival = departure + (link.Delay ?? _options.Delay).Sample(_random, link.From.Zone, link.To.Zone);
        if (isCopy)
        {
            arrival += _options.DuplicationDelay.Sample(_random, link.From.Zone, link.To.Zone);
        }
        else if (Happens(link.Reordering ?? _options.Reordering))
        {
            Counters.Reordered++;
            arrival += _options.ReorderingDelay.Sample(_random, link.From.Zone, link.To.Zone);
        }
        else if (_options.IsOrdered)
        {
            arrival = Math.Max(arrival, link.OrderFloor);
            link.OrderFloor = arrival;
        }

        World.ScheduleOnce(arrival - World.NowTicks, delivery);
    }

    private void HoldApart(SimulatedLink link, object message, IActorRef? receiver, IActorRef? sender)
    {
        if (message is not Envelope { Messages.Count: > 1 } envelope)
        {
            if (MakeDelivery(link, message, receiver, sender) is { } delivery)
            {
                link.Hold(delivery);
            }

            return;
        }

        foreach (var single in envelope.Messages)
        {
            HoldApart(link, envelope with { Messages = [single] }, receiver, sender);
        }
    }

    /// <summary>
    /// Client commands are never duplicated. Akka.Remote delivers at most once, and clients rely on that: a command
    /// that was sent once and refused had no effect. Other messages are duplicated as an extra test of protocols.
    /// </summary>
    private static bool HasCommands(object message) => message switch
    {
        Envelope envelope => envelope.Messages.Any(HasCommands),
        ClientRequests or Forward or ForwardBatch => true,
        _ => false,
    };

    /// <summary>
    /// Uses no random number if the probability is 0, so that a disabled fault does not change the other choices.
    /// </summary>
    private bool Happens(double probability) => probability > 0.0 && _random.NextDouble() < probability;

    private static ulong Numbers(SimulatedLink link) => ((ulong)link.From.Index << 32) | (uint)link.To.Index;

    private ulong TypeNumber(object message)
    {
        var type = message.GetType();
        if (!_typeNumbers.TryGetValue(type, out var number))
        {
            number = 14695981039346656037UL;
            foreach (var letter in type.Name)
            {
                number = (number ^ letter) * 1099511628211UL;
            }

            _typeNumbers.Add(type, number);
        }

        return number;
    }

    private void Trace(string kind, NetworkDelivery delivery)
    {
        Trace(kind, delivery.Link, delivery.Message, 0);
        Moved?.Invoke(kind, delivery);
    }

    private void Trace(string kind, SimulatedLink link, object message, int bytes)
    {
        if (World.Options.Trace is { } writer)
        {
            var what = message is Envelope envelope
                ? string.Join(", ", envelope.Messages.Select(inner => inner.GetType().Name))
                : message.GetType().Name;
            World.WriteLine(writer, kind, link.Name, what, bytes, 0);
        }
    }
}
