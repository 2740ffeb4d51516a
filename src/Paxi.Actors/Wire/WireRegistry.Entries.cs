using Paxi.Actors.Links;

namespace Paxi.Actors.Wire;

/// <content>Looks up the registered message types by type or wire tag.</content>
public sealed partial class WireRegistry : IEnvelopeCodec
{
    private readonly Dictionary<Type, Entry> _byType = [];
    private readonly Entry?[] _byTag = new Entry?[256];
    private readonly List<Type> _control = [];
    private readonly ControlMessageTypes _coldTypes = new();
    private readonly Lazy<HyperionCodec> _codec;

    public WireRegistry() => _codec = new Lazy<HyperionCodec>(() => new HyperionCodec(_coldTypes));

    internal delegate IWireMessage Decode(ref WireReader reader, ReplicaId from);

    internal sealed record Entry(Type Type, byte Tag, string Role, Action<IWireMessage, WireWriter>? Encode, Decode? Decode);

    /// <summary>The control message types, which Hyperion serializes, in order of registration.</summary>
    internal IReadOnlyList<Type> ControlTypes => _control;

    /// <summary>Every registered type, with its tag; 0 for a control message.</summary>
    public IEnumerable<(Type Type, byte Tag)> Types => _byType.Values.Select(entry => (entry.Type, entry.Tag));

    /// <summary>The codec of the control types. It is created on first use, after which no type can be added.</summary>
    internal HyperionCodec Control => _codec.Value;

    /// <summary>
    /// The tag of an envelope's stamp (see DivergenceGuard.cs). All tags that are reserved for the shared roles are
    /// taken, so this is the highest free tag below 255, or 0 if there is none.
    /// </summary>
    internal byte StampTag => (byte)Array.LastIndexOf(_byTag, null, byte.MaxValue - 1);

    /// <summary>
    /// The tags that this replica announces to its peers: those of the simple API, which can change when an author
    /// adds a message.
    /// </summary>
    internal IReadOnlyList<TagName> AnnouncedTags { get; set; } = [];

    /// <summary>The role that receives this type, or null if the type is not registered.</summary>
    public string? RoleOf(Type type) => _byType.TryGetValue(type, out var entry) ? entry.Role : null;

    /// <summary>Writes a nested message as <c>tag u8, body</c>. It has no length, so nothing may follow it.</summary>
    /// <exception cref="WireFormatException">The type is not registered, or is a control type.</exception>
    public void WriteCarried(IWireMessage message, WireWriter writer)
    {
        ArgumentNullException.ThrowIfNull(message);
        if (Find(message.GetType()) is not { Encode: { } encode } entry)
        {
            throw new WireFormatException($"{message.GetType().Name} is not a registered message with a binary form of its own");
        }

        writer.Byte(entry.Tag);
        encode(message, writer);
    }

    /// <summary>Reads what <see cref="WriteCarried"/> wrote.</summary>
    /// <exception cref="WireFormatException">The tag is not registered, or the message is malformed.</exception>
    public IWireMessage ReadCarried(ref WireReader reader, ReplicaId from)
    {
        var tag = reader.Byte();
        return Find(tag) is { Decode: { } decode } ? decode(ref reader, from) : throw new WireFormatException($"tag {tag} of a carried message is unknown");
    }

    void IEnvelopeCodec.Write(Envelope envelope, WireWriter writer) => EnvelopeCodec.Write(envelope, this, writer);

    Envelope IEnvelopeCodec.Read(ref WireReader reader, Refusals refusals) =>
        EnvelopeCodec.Read(ref reader, this, refusals);

    internal Entry? Find(Type type) => _byType.GetValueOrDefault(type);

    internal Entry? Find(byte tag) => _byTag[tag];

    /// <summary>Describes a tag that means another message at the peer; null if there is none.</summary>
    /// <remarks>A tag that only one side knows is no conflict, because the other side skips that message.</remarks>
    internal string? FindConflict(IReadOnlyList<TagName> announced)
    {
        for (var index = 0; index < announced.Count; index++)
        {
            var (tag, name) = announced[index];
            if (_byTag[tag] is { } own && own.Type.Name != name)
            {
                var shown = string.Concat(name.Where(char.IsLetterOrDigit).Take(100));
                return $"tag {tag} is {own.Type.Name} here and {shown} there";
            }
        }

        return null;
    }

    /// <summary>Takes a tag without a message, so that it does not count as free.</summary>
    private void Reserve(byte tag) => _byTag[tag] = new Entry(
        typeof(void), tag, Role: "", Encode: null, (ref _, _) => throw new WireFormatException($"tag {tag} is unused"));

    private void Add(Entry entry)
    {
        if (!_byType.TryAdd(entry.Type, entry))
        {
            throw new InvalidOperationException($"{entry.Type.Name} is registered twice");
        }

        if (entry.Encode is null)
        {
            _control.Add(entry.Type);
            return;
        }

        if (entry.Tag == 0 || _byTag[entry.Tag] is not null)
        {
            throw new InvalidOperationException($"tag {entry.Tag} of {entry.Type.Name} is taken or 0");
        }

        _byTag[entry.Tag] = entry;
    }
}
