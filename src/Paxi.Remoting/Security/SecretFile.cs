using Paxi.Actors.Configuration;

namespace Paxi.Actors.Security;

/// <summary>A file with a token or password, or with two of them during a rotation.</summary>
/// <param name="Lines">The one or two lines that are not blank.</param>
/// <param name="IsRegular">False for a pipe, which can be read only once.</param>
internal sealed record SecretFile(string[] Lines, bool IsRegular)
{
    public const int MaxSecrets = 2;

    /// <summary>Enough for the longest tokens in UTF-16.</summary>
    private const int MaxBytes = 4 * MaxSecrets * AccessRules.MaxTokenLength;

    /// <param name="what">The setting or option, with which an error message starts.</param>
    /// <param name="where">The end of an error message.</param>
    /// <param name="allowsPipe">Whether the call may wait for the writer of a pipe.</param>
    /// <exception cref="ConfigurationException">The file is unreadable, empty or too long.</exception>
    public static SecretFile Read(string what, string path, string where, bool allowsPipe)
    {
        try
        {
            if (!allowsPipe && TextFile.IsEmptyOrPipe(path))
            {
                throw NotReloadable();
            }

            using var file = File.OpenRead(path);
            if (!allowsPipe && !file.CanSeek)
            {
                throw NotReloadable();
            }

            var bytes = new byte[MaxBytes];
            var length = file.ReadAtLeast(bytes, bytes.Length, throwOnEndOfStream: false);
            var lines = Array.FindAll(
                TextFile.Decode(bytes[..length]).Split('\n'), static line => !string.IsNullOrWhiteSpace(line));
            return length < MaxBytes && lines.Length is > 0 and <= MaxSecrets
                ? new SecretFile(lines, file.CanSeek)
                : throw Invalid();
        }
        catch (TextException fault)
        {
            throw new ConfigurationException($"{what} {path} cannot be read: {fault.Problem}{where}");
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException or ArgumentException)
        {
            // A missing file's name is not shown, because the user may have written the token itself there.
            throw new ConfigurationException(
                File.Exists(path)
                    ? $"{what} {path} cannot be read{where}"
                    : $"{what} does not name an existing file{where}");
        }

        ConfigurationException NotReloadable() =>
            new($"{what} {path} is empty or a pipe; write the secret to a regular file{where}");

        ConfigurationException Invalid() => new($"{what} {path} does not contain a valid token or password: it must "
            + $"have one or two lines of up to {AccessRules.MaxTokenLength} characters{where}");
    }
}
