namespace Paxi.Actors.Store;

/// <summary>Shortens text for display.</summary>
internal static class TextCut
{
    /// <summary>At most this many UTF-16 units of the text's beginning, without half a surrogate pair.</summary>
    public static string Head(string text, int max) =>
        text.Length <= max ? text : text[..(max > 0 && char.IsSurrogatePair(text, max - 1) ? max - 1 : max)];
}
