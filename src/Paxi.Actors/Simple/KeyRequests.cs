using System.Buffers;
using Akka.Actor;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;

namespace Paxi.Actors.Simple;

/// <summary>Queues the clients' commands by key, and executes them on the values that the protocol supplies.</summary>
internal sealed class KeyRequests : BatchSplitter
{
    private const long MaxBytes = 64 << 20;

    private readonly ReplicaContext _context;
    private readonly SimpleOptions _options;
    private readonly Action<ObjectKey> _begin;

    /// <summary>Empty between calls of <see cref="Apply"/>.</summary>
    private readonly ReplicatedObjects _objects;
    private readonly byte[] _absentValue;
    private readonly Dictionary<ObjectKey, Requests> _byKey = [];
    private readonly List<(ObjectKey Key, long Sequence, ReadOnlyMemory<byte> Body)> _splitCommands = [];
    private long _bytes;

    /// <param name="begin">Called when a key's next batch is ready.</param>
    public KeyRequests(
        ReplicaContext context, IObjectStateMachine machine, SimpleOptions options, Action<ObjectKey> begin)
        : base(context, machine)
    {
        (_context, _options, _begin) = (context, options, begin);
        _objects = new ReplicatedObjects(machine, options.Log.Sessions);
        _absentValue = ValueOf(new ObjectKey(""));
    }

    /// <summary>The number of unanswered commands.</summary>
    public int Commands { get; private set; }

    public void Add(Batch batch)
    {
        if (Commands > 0 && (Commands + batch.Count > _options.MaxWaiting || _bytes + batch.Payload.Length > MaxBytes))
        {
            _context.Role(KernelRoles.Gateway).Tell(new ProposalRefused(batch, RefusalReason.Overloaded, null));
        }
        else
        {
            Split(batch);
        }
    }

    public byte[] Apply(ObjectKey key, byte[] value)
    {
        var requests = FindInProgress(key);
        requests.Results = new ResultBlocks(requests.Current.Count);
        _objects.ReadObject(key, value.Length == 0 ? _absentValue : value);
        _objects.Execute([key], requests.Current, requests.Results);
        var changed = ValueOf(key);
        _objects.ReadObject(key, _absentValue);
        return changed;
    }

    /// <summary>Ends the key's current batch, and returns its results.</summary>
    public Executed End(ObjectKey key)
    {
        var requests = FindInProgress(key);
        var results = requests.Results
            ?? throw new InvalidOperationException($"Call Apply for the key '{key}' before Reply.");
        (Commands, _bytes) = (Commands - requests.Current.Count, _bytes - requests.Current.Payload.Length);
        (requests.Current, requests.Results) = (Batch.NoOp, null);
        return new Executed(0, Ballot.Zero, 0, results.ToBlocks());
    }

    /// <summary>Begins the key's next batch, if commands wait and no batch is in progress.</summary>
    public void Continue(ObjectKey key)
    {
        if (!_byKey.TryGetValue(key, out var requests) || !requests.Current.IsNoOp)
        {
            return;
        }

        if (requests.Waiting.Count == 0)
        {
            _byKey.Remove(key);
            return;
        }

        requests.Current = BatchWriter.Join(requests.Waiting);
        requests.Waiting.Clear();
        _begin(key);
    }

    protected override (CommandStatus Status, byte[] Result)? Place(
        long sequence, ReadOnlyMemory<byte> body, IReadOnlyList<ObjectKey> objects)
    {
        if (objects.Count != 1)
        {
            return (CommandStatus.Invalid, "this protocol supports only commands on a single key"u8.ToArray());
        }

        _splitCommands.Add((objects[0], sequence, body));
        return null;
    }

    protected override void GiveParts(ulong session, long lowest, Batch batch, bool isWhole)
    {
        foreach (var (key, sequence, body) in _splitCommands)
        {
            if (!_byKey.TryGetValue(key, out var requests))
            {
                _byKey.Add(key, requests = new Requests());
            }

            var part = BatchWriter.Block(session, lowest, [(sequence, body)]);
            requests.Waiting.Add(part);
            (Commands, _bytes) = (Commands + 1, _bytes + part.Payload.Length);
        }

        _splitCommands.ForEach(command => Continue(command.Key));
        _splitCommands.Clear();
    }

    private Requests FindInProgress(ObjectKey key) =>
        _byKey.GetValueOrDefault(key) is { Current.IsNoOp: false } requests
            ? requests
            : throw new InvalidOperationException($"The key '{key}' has no request. Wait for OnRequest.");

    private byte[] ValueOf(ObjectKey key)
    {
        var value = new ArrayBufferWriter<byte>();
        _objects.WriteObject(key, value);
        return value.WrittenSpan.ToArray();
    }

    private sealed class Requests
    {
        public List<Batch> Waiting { get; } = [];

        public Batch Current { get; set; } = Batch.NoOp;

        public ResultBlocks? Results { get; set; }
    }
}
