using Google.Protobuf;

namespace Paxi.Node.Migration;

/// <summary>Decodes the values in etcd's database, which are protobuf messages.</summary>
internal static class EtcdRecord
{
    /// <exception cref="InvalidDataException">The bytes are not such a message.</exception>
    public static T Parse<T>(MessageParser<T> parser, ReadOnlySpan<byte> bytes)
        where T : IMessage<T>
    {
        try
        {
            return parser.ParseFrom(bytes);
        }
        catch (InvalidProtocolBufferException)
        {
            throw BoltFile.Damaged("a key, lease, user or role cannot be decoded");
        }
    }
}
