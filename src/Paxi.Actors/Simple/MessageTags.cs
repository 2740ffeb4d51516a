using System.Reflection;

namespace Paxi.Actors.Simple;

/// <summary>Assigns the wire tags of a protocol's messages, as <see cref="MessageTagAttribute"/> describes.</summary>
internal static class MessageTags
{
    private const int First = 40;
    private const int Last = 239;

    /// <param name="messages">In the order of their full names.</param>
    /// <exception cref="ArgumentException">A tag is out of range, or two messages have the same one.</exception>
    public static SortedDictionary<byte, Type> Assign(IEnumerable<Type> messages)
    {
        var byTag = new SortedDictionary<byte, Type>();
        var nextAutomatic = First;
        foreach (var message in messages)
        {
            var tag = message.GetCustomAttribute<MessageTagAttribute>()?.Tag ?? nextAutomatic++;
            if (tag is < First or > Last)
            {
                throw new ArgumentException(
                    $"The message {message.Name} has the tag {tag}. Tags must be from {First} to {Last}.");
            }

            if (!byTag.TryAdd((byte)tag, message))
            {
                throw new ArgumentException(
                    $"The messages {byTag[(byte)tag].Name} and {message.Name} both have the tag {tag}. Give each "
                    + $"message its own [MessageTag]. Those without one are numbered from {First} by name.");
            }
        }

        return byTag;
    }
}
