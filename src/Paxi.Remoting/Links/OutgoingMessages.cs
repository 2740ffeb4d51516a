using System.Collections;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Links;

/// <summary>
/// The messages queued for a peer, which leave as one envelope. It reports the envelope's progress to the link's byte
/// count.
/// </summary>
internal sealed class OutgoingMessages(LinkBytes link) : ByteCount, IReadOnlyList<IWireMessage>
{
    private const int UsualCount = 4;

    private IWireMessage[] _messages = [];
    private long _mark;

    public LinkBytes Link => link;

    public int Count { get; private set; }

    /// <summary>The sum of the messages' size hints.</summary>
    public int Bytes { get; private set; }

    public IWireMessage this[int index] => _messages.AsSpan(0, Count)[index];

    public void Enqueue(IWireMessage message)
    {
        if (Count == _messages.Length)
        {
            Array.Resize(ref _messages, Math.Max(UsualCount, 2 * Count));
        }

        _messages[Count++] = message;
        Bytes += message.SizeHint;
    }

    /// <summary>Records that the envelope was handed to Akka.</summary>
    public void Hand() => _mark = link.Hand(Bytes);

    /// <summary>Records that Akka has discarded the envelope.</summary>
    public void Discard() => link.Pass(_mark);

    /// <summary>Records that the envelope was serialized and goes to the connection now.</summary>
    public override void Add(int bytes) => link.Serialized(_mark, bytes);

    public IEnumerator<IWireMessage> GetEnumerator()
    {
        for (var index = 0; index < Count; index++)
        {
            yield return _messages[index];
        }
    }

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();
}
