using System.Collections.Concurrent;
using System.Text;
using System.Text.RegularExpressions;
using Hyperion;
using Hyperion.SerializerFactories;
using Hyperion.ValueSerializers;

namespace Paxi.Actors.Wire;

/// <summary>
/// Hyperion restricted to an allowlist of types. Incoming bytes are first validated by
/// <see cref="ControlMessageScanner"/>. Only then does Hyperion read them, with a filter that allows no other type.
/// Thread-safe.
/// </summary>
internal sealed class HyperionCodec
{
    /// <summary>The maximum size of a control-plane message. Both the sender and the receiver enforce it.</summary>
    public const int MaxBytes = 1 << 20;

    private readonly Serializer _serializer;
    private readonly ControlMessageScanner _scanner;
    private readonly Dictionary<Type, string> _localNames;
    private readonly Dictionary<Type, string> _wireNames;

    public HyperionCodec(ControlMessageTypes types)
    {
        var filter = new Filter();
        _serializer = new Serializer(new SerializerOptions(
            versionTolerance: false,
            preserveObjectReferences: false,
            surrogates: null,
            serializerFactories: [new ReadOnlyListFactory()],
            knownTypes: types.Objects,
            ignoreISerializable: true,
            packageNameOverrides: null,
            disallowUnsafeTypes: true,
            typeFilter: filter));
        var lists = types.Lists.ToDictionary(NameOf, StringComparer.Ordinal);
        filter.Allow(types.Objects.Select(type => type.AssemblyQualifiedName!).Concat(lists.Keys));
        _localNames = lists.ToDictionary(static list => list.Value, static list => list.Key);
        _wireNames = lists.ToDictionary(static list => list.Value, static list => WireName(list.Key));
        foreach (var (type, name) in _wireNames)
        {
            lists[name] = type;
        }

        _scanner = new ControlMessageScanner(types.Objects, lists);
    }

    /// <summary>On the wire, the types of Paxi's lower assemblies have the assembly name <c>Paxi.Actors</c>.</summary>
    private static string WireName(string name) =>
        Regex.Replace(name, @", Paxi\.(?:Core|KeyValue|Remoting|Client)(?=$|[\],])", ", Paxi.Actors");

    /// <exception cref="WireFormatException">The message is not on the list, or too big.</exception>
    public byte[] Write(object message)
    {
        using var stream = new MemoryStream();
        try
        {
            _serializer.Serialize(message, stream);
        }
        catch (Exception fault)
        {
            throw new WireFormatException($"{message.GetType().Name} cannot be serialized: {fault.Message}");
        }

        return stream.Length <= MaxBytes
            ? WithNames(stream.ToArray(), _wireNames).ToArray()
            : throw new WireFormatException(
                $"a {message.GetType().Name} of {stream.Length} bytes; the limit is {MaxBytes}");
    }

    /// <exception cref="WireFormatException">The bytes are not an allowed message.</exception>
    public object Read(ReadOnlyMemory<byte> bytes)
    {
        bytes = WithNames(bytes, _localNames);
        try
        {
            using var stream = new ReadOnlyMemoryStream(bytes);
            return _serializer.Deserialize<object>(stream);
        }
        catch (Exception fault)
        {
            throw new WireFormatException($"Hyperion cannot deserialize the bytes: {fault.Message}");
        }
    }

    /// <summary>
    /// Checks a message and replaces the type names in it. Hyperion names the assembly of a list's element type. On the
    /// wire that is always Paxi.Actors, which release 1f541300 expects, and which a client may lack.
    /// </summary>
    private ReadOnlyMemory<byte> WithNames(ReadOnlyMemory<byte> message, Dictionary<Type, string> names)
    {
        var found = _scanner.Check(message);
        if (found.Count == 0)
        {
            return message;
        }

        var writer = new WireWriter(message.Length);
        Index copied = 0;
        foreach (var (type, place) in found)
        {
            var name = Encoding.UTF8.GetBytes(names[type]);
            writer.Raw(message.Span[copied..place.Start]);
            writer.UInt32((uint)name.Length);
            writer.Raw(name);
            copied = place.End;
        }

        writer.Raw(message.Span[copied..]);
        return writer.ToArray();
    }

    /// <summary>
    /// Hyperion's name for this type on the wire. It is taken from Hyperion's output, because its rules for shortening
    /// names are not exposed.
    /// </summary>
    private string NameOf(Type type)
    {
        const int header = 5;
        using var stream = new MemoryStream();
        new ObjectSerializer(type).WriteManifest(stream, _serializer.GetSerializerSession());
        return Encoding.UTF8.GetString(stream.GetBuffer(), header, (int)stream.Length - header);
    }

    /// <summary>
    /// Hyperion asks for the long name of a type that it writes and for the short name of one that it reads; a set
    /// built from one of them refuses the other.
    /// </summary>
    private sealed class Filter : ITypeFilter
    {
        private readonly HashSet<string> _names = new(StringComparer.Ordinal);

        public void Allow(IEnumerable<string> names) => _names.UnionWith(names);

        public bool IsAllowed(string typeName) => _names.Contains(typeName);
    }

    /// <summary>
    /// Writes any <see cref="IReadOnlyList{T}"/> as an array. The compiler turns a collection expression into an
    /// unnamed type, which could not be put on the list of allowed types.
    /// </summary>
    private sealed class ReadOnlyListFactory : ValueSerializerFactory
    {
        public override bool CanSerialize(Serializer serializer, Type type) => ElementOf(type) is not null;

        public override bool CanDeserialize(Serializer serializer, Type type) => false;

        public override ValueSerializer BuildSerializer(
            Serializer serializer, Type type, ConcurrentDictionary<Type, ValueSerializer> typeMapping)
        {
            var element = ElementOf(type)!;
            return typeMapping.GetOrAdd(
                type, new AsArray(element, serializer.GetSerializerByType(element.MakeArrayType())));
        }

        private static Type? ElementOf(Type type) =>
            type.IsArray || type.IsValueType || type == typeof(string)
            || ControlMessageTypes.ElementOf(type) is not null
                ? null
                : Array.Find(type.GetInterfaces(), known =>
                    known.IsGenericType && known.GetGenericTypeDefinition() == typeof(IReadOnlyList<>))
                    ?.GetGenericArguments()[0];
    }

    private sealed class AsArray(Type element, ValueSerializer array) : ValueSerializer
    {
        public override void WriteManifest(Stream stream, SerializerSession session) =>
            array.WriteManifest(stream, session);

        public override void WriteValue(Stream stream, object value, SerializerSession session)
        {
            var list = (System.Collections.IEnumerable)value;
            var items = list.Cast<object>().ToArray();
            var copy = Array.CreateInstance(element, items.Length);
            Array.Copy(items, copy, items.Length);
            array.WriteValue(stream, copy, session);
        }

        public override object ReadValue(Stream stream, DeserializerSession session) =>
            array.ReadValue(stream, session);

        public override Type GetElementType() => array.GetElementType();
    }
}
