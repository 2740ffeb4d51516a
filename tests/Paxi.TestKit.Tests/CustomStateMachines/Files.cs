using System.Buffers;
using System.Collections.Immutable;
using System.Text;
using Paxi.Actors.StateMachines;

namespace Paxi.TestKit.Tests.CustomStateMachines;

/// <summary>
/// Files of blanks: <c>put NAME LENGTH</c>, <c>drop NAME</c>, <c>size NAME</c>. It has only what every state machine
/// has.
/// </summary>
/// <param name="padding">Added to each length: replicas with different ones diverge.</param>
internal class Files(int padding = 0) : IStateMachine
{
    public int WholeSnapshots { get; private set; }

    protected ImmutableSortedDictionary<string, int> Lengths { get; set; } =
        ImmutableSortedDictionary.Create<string, int>(StringComparer.Ordinal);

    public virtual void Execute(ReadOnlySpan<byte> command, IBufferWriter<byte> result)
    {
        var words = Words(command);
        Lengths = words switch
        {
            ["put", var name, var length] => Lengths.SetItem(name, int.Parse(length, provider: null) + padding),
            ["drop", var name] => Lengths.Remove(name),
            ["size", _] => Lengths,
            _ => throw new InvalidCommandException("no such command"),
        };
        Encoding.UTF8.GetBytes($"{Lengths.GetValueOrDefault(words[1])}", result);
    }

    public bool IsReadOnly(ReadOnlySpan<byte> command) => command.StartsWith("size "u8);

    public bool Conflicts(ReadOnlySpan<byte> left, ReadOnlySpan<byte> right) => true;

    public virtual void WriteSnapshot(IBufferWriter<byte> snapshot)
    {
        WholeSnapshots++;
        Lengths.ToList().ForEach(file => snapshot.Write(Line(file)));
    }

    public void ReadSnapshot(ReadOnlyMemory<byte> snapshot) => Lengths = Lengths.Clear().AddRange(
        Encoding.UTF8.GetString(snapshot.Span).Split('\n')[..^1]
            .Select(static line => KeyValuePair.Create(line.TrimEnd(), line.Count(' '))));

    protected static string[] Words(ReadOnlySpan<byte> command) => Encoding.UTF8.GetString(command).Split(' ');

    protected static byte[] Line(KeyValuePair<string, int> file) =>
        Encoding.UTF8.GetBytes($"{file.Key}{new string(' ', file.Value)}\n");
}

/// <summary>The same with objects, snapshots in parts and a bound.</summary>
internal class PartedFiles(int padding = 0, long most = 1 << 30)
    : Files(padding), IObjectStateMachine, IPartedStateMachine
{
    public bool IsFrozen { get; private set; }

    public long StateBytes => Lengths.Values.Sum();

    public long MaxStateBytes => most;

    public bool MayGrow(ReadOnlySpan<byte> command) => command.StartsWith("put "u8);

    public void ListObjects(ReadOnlySpan<byte> command, ICollection<ObjectKey> objects) =>
        objects.Add(new ObjectKey(Words(command)[1]));

    public void WriteObject(ObjectKey key, IBufferWriter<byte> state) =>
        state.Write(Lengths.TryGetValue(key.ToString(), out var length) ? BitConverter.GetBytes(length) : []);

    public void ReadObject(ObjectKey key, ReadOnlyMemory<byte> state) =>
        Lengths = state.IsEmpty ? Lengths.Remove(key.ToString())
            : Lengths.SetItem(key.ToString(), BitConverter.ToInt32(state.Span));

    public ISnapshotParts BeginSnapshot()
    {
        IsFrozen = IsFrozen ? throw new InvalidOperationException("there is one snapshot at a time") : true;
        return new Parts(this, new Queue<KeyValuePair<string, int>>(Lengths));
    }

    public ISnapshotTarget BeginRestore() => new Target(this);

    private sealed class Parts(PartedFiles owner, Queue<KeyValuePair<string, int>> files) : ISnapshotParts
    {
        public bool Write(IBufferWriter<byte> part, int bytes)
        {
            part.Write(files.TryDequeue(out var file) ? Line(file) : []);
            return files.Count > 0;
        }

        public void Dispose() => owner.IsFrozen = false;
    }

    private sealed class Target(PartedFiles owner) : ISnapshotTarget
    {
        private readonly ArrayBufferWriter<byte> _whole = new();

        public void Add(ReadOnlyMemory<byte> part) => _whole.Write(part.Span);

        public void Complete() => owner.ReadSnapshot(_whole.WrittenMemory);

        public void Dispose() => _whole.Clear();
    }
}

/// <summary>
/// Version 2 of <see cref="Files"/>, which has no versions: it brings <c>touch NAME</c>, and the read <c>size new</c>.
/// </summary>
internal sealed class NewFiles(long most = 1 << 30) : PartedFiles(most: most), IVersionedStateMachine
{
    public int Version => 2;

    public int VersionOf(ReadOnlySpan<byte> command) =>
        command.StartsWith("touch "u8) || command.SequenceEqual("size new"u8) ? 2 : 1;

    public override void Execute(ReadOnlySpan<byte> command, IBufferWriter<byte> result) =>
        base.Execute(Words(command) is ["touch", var name] ? Encoding.UTF8.GetBytes($"put {name} 1") : command, result);
}
