using System.Globalization;
using System.Runtime.InteropServices;
using System.Text;
using Paxi.Actors.Commands;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Splits a batch of client commands by object, because each object has its own log and owner. For each session's
/// block, the base class calls <c>Place</c> with each command, and then <c>GiveParts</c>.
/// </summary>
internal sealed class ObjectSplitter(ReplicaContext context, IObjectStateMachine machine)
    : BatchSplitter(context, machine)
{
    /// <summary>The size limit for the commands of a request that may be forwarded.</summary>
    public const long MaxForwardedBytes = 1 << 20;

    /// <summary>
    /// The limit for a command plus twice the names of its objects. A message such as a promise names an object
    /// itself, and again in the proposal that it carries. The rest is reserved for the other fields.
    /// </summary>
    private const int MaxCommandBytes = WPaxosWire.MaxPartBytes - 1024;

    private static readonly byte[] s_tooLarge = Encoding.UTF8.GetBytes(
        string.Create(
            CultureInfo.InvariantCulture,
            $"the command is too large: it has at most {MaxCommandBytes} bytes, with the names of its objects twice"));

    private static readonly byte[] s_notARead = "only a read can be answered outside the log"u8.ToArray();

    private readonly IObjectStateMachine _machine = machine;
    private readonly List<OwnedPart> _parts = [];

    /// <summary>The last of those parts for each object, without the transactions.</summary>
    private readonly Dictionary<ObjectKey, OwnedPart?> _lastParts = [];
    private readonly KeyFloors _floors = new(context, machine);
    private readonly SessionProgress _progress = new();

    // The arguments of the current call of Split.
    private Propose? _propose;
    private Action<OwnedPart, OwnedRequest>? _take;

    /// <summary>Whether <see cref="KeyFloors"/> has rewritten a command, so that the batch cannot be reused.</summary>
    private bool _isStamped;

    /// <param name="take">Receives one session's commands for one object, or one transaction.</param>
    public void Split(Propose propose, Action<OwnedPart, OwnedRequest> take)
    {
        _propose = propose;
        _take = take;
        _isStamped = false;
        Split(propose.Batch, propose.Mode);
        _propose = null;
    }

    /// <summary>Whether the object is a lock or has a time to live, and so stays near its client.</summary>
    public bool StaysWithHolder(ObjectKey key) => HasHolder(key);

    /// <summary>
    /// Adds a command to the part for its object. Returns an error if it is invalid, and otherwise null.
    /// </summary>
    protected override (CommandStatus Status, byte[] Result)? Place(
        long sequence, ReadOnlyMemory<byte> body, IReadOnlyList<ObjectKey> objects)
    {
        // A key that was erased or lost must not reuse a revision or a fence, so a write carries their lower bounds.
        if (_floors.Stamp(body.Span) is { } stamped)
        {
            (body, _isStamped) = (stamped, true);
        }

        if (!Fits(body.Length, objects))
        {
            return (CommandStatus.Invalid, s_tooLarge);
        }

        if (Mode != ReadMode.Log && (body.IsEmpty || !_machine.IsReadOnly(body.Span)))
        {
            return (CommandStatus.Invalid, s_notARead);
        }

        if (objects.Count > 1)
        {
            _parts.Add(new OwnedPart(objects[0], [(sequence, body)]) { Transaction = [.. objects] });
            return null;
        }

        // A command that names no object goes to the object with the empty name.
        var key = objects.Count == 0 ? default : objects[0];
        var isRead = _machine.IsReadOnly(body.Span);
        ref var part = ref CollectionsMarshal.GetValueRefOrAddDefault(_lastParts, key, out _);
        if (part is null || part.Bytes + body.Length > MaxForwardedBytes)
        {
            _parts.Add(part = new OwnedPart(key, new(capacity: 1)) { IsRead = true });
        }

        part.IsRead &= isRead;
        part.Bytes += body.Length;
        part.Commands.Add((sequence, body));
        return null;
    }

    /// <summary>Passes on one session's parts, each as a request.</summary>
    /// <param name="isWhole">Whether the batch has only this session's block of commands.</param>
    protected override void GiveParts(ulong session, long lowest, Batch batch, bool isWhole)
    {
        foreach (var part in _parts)
        {
            // Clearing the dictionary would take time in proportion to the largest block so far.
            _lastParts.Remove(part.Object);
            var canReuseBatch = isWhole && !_isStamped && part.Commands.Count == batch.Count;
            var commands = canReuseBatch ? batch : BatchWriter.Block(session, lowest, part.Commands);
            _take!(part, new OwnedRequest(commands, _propose!.Asked, _propose.Hops, part.IsRead)
            {
                Mode = Mode,
                MayBeCopy = _propose.MayBeCopy,
                IsResend = _progress.Record(session, part.Commands[^1].Sequence, _propose.Asked),

                // Reads and expiries must not move a lock or an expiring key away from the client that holds it.
                KeepsOwner = part.IsRead ? HasHolder(part.Object) : IsExpiry(part.Commands[0].Body.Span),
            });
        }

        _parts.Clear();
    }

    /// <summary>
    /// Whether a proposal with this command fits into a message, with each object's name added twice.
    /// </summary>
    private static bool Fits(long bytes, IReadOnlyList<ObjectKey> objects)
    {
        for (var index = 0; index < objects.Count; index++)
        {
            bytes += 2L * objects[index].Length;
        }

        return bytes <= MaxCommandBytes;
    }
}

/// <summary>One session's commands for one object, or one command for several objects.</summary>
internal sealed record OwnedPart(ObjectKey Object, List<(long Sequence, ReadOnlyMemory<byte> Body)> Commands)
{
    /// <summary>The objects of a command that has several; otherwise null.</summary>
    public ObjectKey[]? Transaction { get; init; }

    /// <summary>Whether all commands are read-only.</summary>
    public bool IsRead { get; set; }

    /// <summary>The size of the commands.</summary>
    public long Bytes { get; set; }
}
