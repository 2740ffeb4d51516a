using System.Runtime.Serialization;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using System.Text.RegularExpressions;
using Akka.Actor;
using Akka.Serialization;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Epochs;
using Paxi.Actors.Links;
using Paxi.Actors.Replicas;
using Paxi.Actors.Security;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Remoting;

/// <summary>
/// The allowlist of client messages, with the permission that each needs. Nothing else is deserialized.
/// <code>
/// a command that the replica's state machine calls read-only   read
/// another command, whose result may reveal an old value        read and write
/// a change of the retention, a bump of the revision            read, write and members
/// a command of a user who is limited to some keys              see CommandAccess
/// traces, Identify, the epoch, the shared configuration        any permission
/// the claim of a replica's ID by a starting node               any permission
/// the status                                                   monitor or read
/// a change of the members                                      members
/// a fault                                                      faults
/// administration of a replica without REST                     see AdminWire
/// </code>
/// </summary>
/// <param name="system">The actor system that receives the messages.</param>
/// <param name="access">That system's access state.</param>
/// <param name="caller">The authenticated caller, or null for an unknown token.</param>
/// <param name="peer">Its host, for the log.</param>
/// <param name="shown">Its certificate; null for none.</param>
internal sealed partial class ClientFilter(
    ActorSystem system, RemoteAccess access, Caller? caller, string peer, X509Certificate? shown)
{
    public const string UnknownToken = "the token matches no user in paxi.access.users";

    // The IDs of Akka's built-in serializers.
    private const int ByteArrays = 4;
    private const int Miscellaneous = 16;
    private const int Primitives = 17;

    private const int MaxPathLength = 512;

    /// <summary>Akka neither generates this name nor lets an application choose it.</summary>
    private const string NoActor = "/user/$no-actor";

    /// <summary>The subject is copied now, because the connection disposes of its certificate.</summary>
    private readonly string? _certificateSubject = shown?.Subject;
    private readonly CommandFilter _commands = new(access, caller);
    private readonly ClusterIds _ids = ClusterIds.Of(system);

    /// <summary>Null in a replica. In a client, the reason for which a replica has denied its token.</summary>
    private string? ReceivedDenial { get; init; }

    private string TokenRefusal => ReceivedDenial ?? UnknownToken;

    private bool HasAnyPermission => caller is { PermissionsOnAnyKey: not Permissions.None };

    private bool IsLimitedByMachine => ReferenceEquals(caller, OpenAccess.RemoteCaller);

    private Permissions Permissions => caller?.Permissions ?? Permissions.None;

    /// <summary>The filter with which a client answers its own messages after a replica has denied its token.</summary>
    public static ClientFilter Denying(ActorSystem system, string reason) =>
        new(system, RemoteAccess.Of(system), caller: null, peer: "", shown: null)
        {
            ReceivedDenial = Refused.Line(reason),
        };

    /// <returns>
    /// The part to pass to Akka, with its recipient's path, and the answer to the sender for the rest.
    /// </returns>
    /// <exception cref="WireFormatException">
    /// No client sends such a message. The exception's message describes it.
    /// </exception>
    public ((string Path, AkkaPayload Payload)? Passed, AkkaPayload? Answer) Check(AkkaMessage message)
    {
        var (path, payload) = Unwrap(message);
        var sender = AkkaMessage.PathOf(message.Sender);
        if (message.Sequence != AkkaMessage.NoSequence)
        {
            throw new WireFormatException("a system message");
        }

        if (path.Length > MaxPathLength || sender.Length > MaxPathLength || !RecipientPattern().IsMatch(path)
            || !SenderPattern().IsMatch(sender))
        {
            throw new WireFormatException($"a message to {path}");
        }

        // PaxiSerializer's manifests are Q for client requests and T for traces. ID is that of Akka's Identify.
        var isForRoster = path.Contains("/roster", StringComparison.Ordinal);
        var (passed, answer) = payload switch
        {
            { Serializer: PaxiSerializer.FixedIdentifier, Manifest: "Q" } => CheckRequests(payload),
            { Serializer: PaxiSerializer.FixedIdentifier, Manifest: "T" } =>
                (HasAnyPermission ? payload : null, null),
            { Serializer: HyperionSerializer.FixedIdentifier } => CheckControlMessage(payload with { Manifest = "" }),
            { Serializer: ByteArrays, Bytes.IsEmpty: false } when isForRoster =>
                CheckAdminRequest(payload with { Manifest = "" }),
            { Serializer: Miscellaneous, Manifest: "ID" } => (MayAny() ? ReencodeIdentify(payload) : null, null),
            { Serializer: Primitives } when payload.Bytes.Span.SequenceEqual("configuration"u8) =>
                (MayAny() ? payload : null, null),
            { Serializer: Primitives } when isForRoster && payload.Bytes.Span.StartsWith("claim "u8) =>
                (MayAny() ? payload : null, null),
            _ =>
                throw new WireFormatException($"a message '{payload.Manifest}' of the serializer {payload.Serializer}"),
        };

        // A client that searches for Paxi's actors needs Akka's answer that none is there.
        path = IsApplications(path) ? NoActor : path;
        return (passed is { } some ? (path, some) : null, answer);
    }

    /// <summary>The error message that names which of these permissions the caller lacks.</summary>
    public string Refusal(Permissions needed) => caller?.Refusal(needed, _certificateSubject) ?? TokenRefusal;

    /// <param name="what">The message of the exception that <see cref="Check"/> threw.</param>
    public void ReportStray(string what) => access.Refused.Report(
        peer,
        $"it sent {what}, "
            + "which no client sends"
            + (Permissions.HasFlag(Permissions.Replicate) ? "" : $"; {Refusal(Permissions.Replicate)}"),
        "rights");

    /// <summary>Converts an actor selection into a direct message to the selected path.</summary>
    private static (string Path, AkkaPayload Payload) Unwrap(AkkaMessage message)
    {
        var path = AkkaMessage.PathOf(message.Recipient);
        if (message.Payload.Serializer != AkkaPayload.SelectionSerializer)
        {
            return (path, message.Payload);
        }

        // selection := 1 payload, 2 element { 1 kind, 2 name }*
        var names = new StringBuilder(path.TrimEnd('/'));
        for (var fields = new ProtoFields(message.Payload.Bytes); names.Length <= MaxPathLength && fields.Next();)
        {
            if (fields.Number == 2)
            {
                names.Append('/').Append(Encoding.UTF8.GetString(ProtoFields.Find(fields.Bytes, 2).Span));
            }
        }

        return (names.ToString(), AkkaPayload.Read(ProtoFields.Find(message.Payload.Bytes, 1)));
    }

    /// <summary>Re-encodes an Identify. Its ID is a nested message, which could name any serializer.</summary>
    private static AkkaPayload ReencodeIdentify(AkkaPayload identify)
    {
        var id = ProtoFields.Find(identify.Bytes, 1);
        var writer = new WireWriter();
        if (!id.IsEmpty)
        {
            var inner = AkkaPayload.Read(id) is { Serializer: Primitives } plain
                ? plain
                : throw new WireFormatException("an Identify whose ID is neither a string nor a number");
            ProtoFields.Begin(writer, 1, inner.Size);
            inner.Write(writer);
        }

        return identify with { Bytes = writer.WrittenMemory };
    }

    /// <summary>Matches the paths that Paxi's actors can have.</summary>
    [GeneratedRegex(@"^/user(/paxi)?/(links|replica|roster)(#-?[0-9]{1,19})?\z", RegexOptions.CultureInvariant)]
    private static partial Regex RecipientPattern();

    [GeneratedRegex(@"^(/[A-Za-z0-9_$+~.:&=,;!*'()%-]+)*(#-?[0-9]{1,19})?\z", RegexOptions.CultureInvariant)]
    private static partial Regex SenderPattern();

    private bool IsApplications(string path) =>
        !_ids.IsNode && EmbeddedActors.IsApplications((ExtendedActorSystem)system, path, _ids.HostsReplica);

    private (AkkaPayload? Passed, AkkaPayload? Answer) CheckControlMessage(AkkaPayload payload) =>
        Decode(payload) switch
        {
            null => (null, null),
            EpochRequest => (MayAny() ? payload : null, null),
            StatusRequest => (May(Permissions.Monitor) ? payload : null, null),
            InjectFault => (May(Permissions.Faults) ? payload : null, null),
            ChangeMembers when May(Permissions.Members) => (payload, null),
            ChangeMembers => (null, Encode(new ChangeEnded(
                new EpochView(0, Array.Empty<ReplicaId>(), Array.Empty<ReplicaId>()), Refusal(Permissions.Members)))),
            var other => throw new WireFormatException($"a {other.GetType().Name}"),
        };

    private (AkkaPayload? Passed, AkkaPayload? Answer) CheckAdminRequest(AkkaPayload payload)
    {
        if (AdminWire.PermissionsFor((AdminOperation)payload.Bytes.Span[0]) is not { } needed)
        {
            return (null, payload with { Bytes = AdminWire.Unsupported });
        }

        if (caller is { HasKeyGrants: true } && AdminWire.ScanOf(payload.Bytes) is { } scan)
        {
            if (new CommandAccess(caller).Check(scan) is not { } denial)
            {
                return (payload, null);
            }

            var reason = caller.Explain(denial, _certificateSubject);
            Report(reason);
            return (null, payload with { Bytes = AdminWire.Failure(AdminOutcome.Denied, reason) });
        }

        needed = needed == Permissions.None && !HasAnyPermission ? Permissions.Read : needed;
        if (May(needed))
        {
            return (payload, null);
        }

        // A denial ends the command. After Forbidden, it asks the next replica, which may be on its machine.
        var outcome = IsLimitedByMachine ? AdminOutcome.Forbidden : AdminOutcome.Denied;
        return (null, payload with { Bytes = AdminWire.Failure(outcome, WithReplica(Refusal(needed))) });
    }

    /// <summary>A block may mix reads and writes, so each command is checked separately.</summary>
    private (AkkaPayload? Passed, AkkaPayload? Answer) CheckRequests(AkkaPayload payload)
    {
        if (Decode(payload) is not ClientRequests requests)
        {
            return (null, null);
        }

        if (!BatchReader.TryValidate(requests.Block, out _))
        {
            return (null,
                Encode(new ClientRefusal(requests.Session, requests.Request, RefusalReason.Unsupported, null)));
        }

        var block = new BatchReader(requests.Block);
        if (!block.NextBlock() || block.Session != requests.Session || block.Session == Batch.OwnSession)
        {
            throw new WireFormatException("commands of a session that is not its own");
        }

        if (caller is not null && access.IsAboveCeiling(caller, requests.Session))
        {
            return (null, Defer(requests, $"{caller.Name} uses too high a session ID"));
        }

        if (_commands.AllowsAll(block))
        {
            return (payload, null);
        }

        if (!_commands.CanDecide)
        {
            // The replica starts a moment after its system listens, and clients ask again.
            return (null, null);
        }

        if (caller is not null && !access.AdmitsSession(caller, requests.Session))
        {
            return (null, Defer(requests, $"{caller.Name} opens sessions too fast"));
        }

        // A custom state machine must not be asked about these commands. The gateway executes none of them.
        if (requests.Machine == MachineKind.Store && access.IsCustom && caller?.May(Permissions.Read) == true)
        {
            return (payload, null);
        }

        var denied = new List<(long Sequence, Denial Denial)>();
        return _commands.Check(block, denied) is not { } kept ? (payload, null) : (
            kept.Count == 0
                ? null
                : Encode(requests with { Block = BatchWriter.Block(block.Session, block.Lowest, kept) }),
            denied.Count == 0 ? null : Deny(requests.Session, denied));
    }

    /// <summary>Refuses requests that exceed a limit, in a way that lets the client send them again.</summary>
    private AkkaPayload Defer(ClientRequests requests, string reason)
    {
        access.Refused.Report(peer, reason, "limit");
        return Encode(new ClientRefusal(requests.Session, requests.Request, RefusalReason.Overloaded, null));
    }

    private AkkaPayload Deny(ulong session, List<(long Sequence, Denial Denial)> denied)
    {
        var reasons = denied.ConvertAll(
            one => (one.Sequence, Text: caller?.Explain(one.Denial, _certificateSubject) ?? TokenRefusal));
        Report(reasons[0].Text);
        return Encode(Denials.Of(session, reasons.ConvertAll(one => one with { Text = WithReplica(one.Text) })));
    }

    /// <summary>Names this replica if the remedy is to run the command on its machine.</summary>
    private string WithReplica(string refusal) =>
        IsLimitedByMachine && system is ExtendedActorSystem { Provider.DefaultAddress: var own }
            ? FormattableString.Invariant($"at {own.Host}:{own.Port}, {refusal}")
            : refusal;

    /// <summary>Checks that the caller has at least one permission, and reports it otherwise.</summary>
    private bool MayAny() => HasAnyPermission || May(Permissions.Read);

    /// <summary>Checks a permission, and reports it if it is missing.</summary>
    private bool May(Permissions needed)
    {
        var isAllowed = caller?.May(needed) == true;
        if (!isAllowed)
        {
            Report(Refusal(needed));
        }

        return isAllowed;
    }

    private void Report(string refusal)
    {
        if (ReceivedDenial is null)
        {
            access.Refused.Report(peer, refusal, caller is null ? "token" : "rights");
        }
    }

    /// <summary>Returns null for a message that the serializer rejects. The serializer has logged it.</summary>
    private object? Decode(AkkaPayload payload)
    {
        try
        {
            return system.Serialization.Deserialize(payload.Bytes.ToArray(), payload.Serializer, payload.Manifest);
        }
        catch (SerializationException)
        {
            return null;
        }
    }

    private AkkaPayload Encode(object message)
    {
        var serializer = (SerializerWithStringManifest)system.Serialization.FindSerializerFor(message);
        return new AkkaPayload(serializer.ToBinary(message), serializer.Identifier, serializer.Manifest(message));
    }
}
