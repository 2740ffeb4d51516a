using System.Buffers;
using System.Text;
using Paxi.Actors.StateMachines;

namespace Paxi.TestKit.Tests.CustomStateMachines;

/// <summary>
/// A sum, in a machine without versions: <c>add N</c>, <c>take N</c> if there is so much, <c>sum</c>, and in its later
/// form
/// <c>bonus N</c>. A third word tells equal commands apart. The state is every write that it has executed, with its
/// result.
/// </summary>
/// <param name="unreadable">What it throws at a snapshot that has a bonus; null where it reads that.</param>
internal sealed class Tally(bool knowsBonus, Exception? unreadable = null) : IObjectStateMachine
{
    private List<string> _lines = [];

    private int Sum => _lines is [.., var last] ? int.Parse(last.Split('=')[1], provider: null) : 0;

    public void Execute(ReadOnlySpan<byte> command, IBufferWriter<byte> result)
    {
        var text = Encoding.UTF8.GetString(command);
        if (!IsReadOnly(command))
        {
            var change = text.Split(' ') switch
            {
                ["add", var amount, ..] => int.Parse(amount, provider: null),
                ["take", var amount, ..] => -int.Parse(amount, provider: null),
                ["bonus", var amount, ..] when knowsBonus => int.Parse(amount, provider: null),
                _ => throw new InvalidCommandException("no such command"),
            };
            _lines.Add(Sum + change >= 0 ? $"{text}={Sum + change}" : throw new InvalidCommandException("too little"));
        }

        Encoding.UTF8.GetBytes($"{Sum}", result);
    }

    public bool IsReadOnly(ReadOnlySpan<byte> command) => command.SequenceEqual("sum"u8);

    public bool Conflicts(ReadOnlySpan<byte> left, ReadOnlySpan<byte> right) => true;

    public void WriteSnapshot(IBufferWriter<byte> snapshot) =>
        Encoding.UTF8.GetBytes(string.Join(',', _lines), snapshot);

    public void ReadSnapshot(ReadOnlyMemory<byte> snapshot) =>
        _lines = unreadable is null || snapshot.Span.IndexOf("bonus"u8) < 0
        ? [.. Encoding.UTF8.GetString(snapshot.Span).Split(',', StringSplitOptions.RemoveEmptyEntries)]
        : throw unreadable;

    public void ListObjects(ReadOnlySpan<byte> command, ICollection<ObjectKey> objects) =>
        objects.Add(new ObjectKey("sum"));

    public void WriteObject(ObjectKey key, IBufferWriter<byte> state) => WriteSnapshot(state);

    public void ReadObject(ObjectKey key, ReadOnlyMemory<byte> state) => ReadSnapshot(state);
}
